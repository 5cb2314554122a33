// SPDX-License-Identifier: Apache-2.0

import jakarta.jms.*;
import java.util.BitSet;
import java.util.Random;
import java.util.Scanner;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.apache.activemq.ActiveMQConnectionFactory;
import org.apache.activemq.artemis.jms.client.ActiveMQJMSConnectionFactory;

// Load activemq|artemis ADDRESS QUEUE SIZE is ../load.go for ActiveMQ's own JMS clients. For each input line
// "MILLISECONDS BACKLOG" it produces that long, and prints the number of messages when all are consumed.
//
// Both manuals recommend transactions to batch persistent messages, and to batch acknowledgements.
public final class Load {
    static final int CONSUMERS = 4, PREFETCH = 500;

    static final Semaphore ROOM = new Semaphore(0);
    static final BitSet CONSUMED = new BitSet();

    static ConnectionFactory factory(String system, String address, int size) {
        if (system.equals("artemis")) return new ActiveMQJMSConnectionFactory("tcp://" + address + "?consumerWindowSize=" + PREFETCH * size);
        return new ActiveMQConnectionFactory(
            "tcp://" + address + "?jms.prefetchPolicy.queuePrefetch=" + PREFETCH + "&jms.copyMessageOnSend=false");
    }

    static Session session(ConnectionFactory factory) throws JMSException {
        Connection connection = factory.createConnection();
        connection.start();
        return connection.createSession(true, Session.SESSION_TRANSACTED);
    }

    static void consume(Session session, MessageConsumer consumer) {
        try {
            for (int n = 1; ; n++) {
                int number = ((BytesMessage) consumer.receive()).readInt();
                synchronized (CONSUMED) {
                    if (!CONSUMED.get(number)) ROOM.release();
                    CONSUMED.set(number);
                }
                if (n % (PREFETCH / 5) == 0) session.commit();
            }
        } catch (JMSException e) {
            throw new RuntimeException(e);
        }
    }

    static void take(int permits) throws InterruptedException {
        if (!ROOM.tryAcquire(permits, 1, TimeUnit.MINUTES)) throw new RuntimeException("messages do not arrive");
    }

    static void haltAtFailure() {
        Thread.setDefaultUncaughtExceptionHandler((thread, e) -> {
            e.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
    }

    public static void main(String[] args) throws Exception {
        haltAtFailure();
        byte[] padding = new byte[Integer.parseInt(args[3]) - Integer.BYTES];
        new Random(1).nextBytes(padding);
        ConnectionFactory factory = factory(args[0], args[1], padding.length);
        for (int i = 0; i < CONSUMERS; i++) {
            Session session = session(factory);
            MessageConsumer consumer = session.createConsumer(session.createQueue(args[2]));
            new Thread(() -> consume(session, consumer)).start();
        }
        Session session = session(factory);
        MessageProducer producer = session.createProducer(session.createQueue(args[2]));
        producer.setDisableMessageID(true);
        producer.setDisableMessageTimestamp(true);

        int sent = 0;
        for (Scanner input = new Scanner(System.in); input.hasNextLong(); ) {
            long end = System.nanoTime() + input.nextLong() * 1_000_000;
            int backlog = input.nextInt(), batch = Math.min(backlog, PREFETCH), before = sent;
            ROOM.release(backlog);
            do {
                take(batch);
                for (int i = 0; i < batch; i++) {
                    BytesMessage message = session.createBytesMessage();
                    message.writeInt(sent++);
                    message.writeBytes(padding);
                    producer.send(message);
                }
                session.commit();
            } while (System.nanoTime() < end);
            take(backlog);
            System.out.println(sent - before);
        }
        Runtime.getRuntime().halt(0);
    }
}
