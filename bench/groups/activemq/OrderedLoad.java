// SPDX-License-Identifier: Apache-2.0

import jakarta.jms.*;
import java.io.BufferedReader;
import java.io.InputStreamReader;

// OrderedLoad activemq ADDRESS QUEUE WORKERS SIZE runs the workers of ../ordered.go with message groups. It sends a
// job for each input line "NUMBER KEY MILLISECONDS", and prints "+NUMBER" when the job begins and "-NUMBER" when it ends.
public final class OrderedLoad {
    static void work(MessageConsumer consumer) {
        try {
            while (true) {
                BytesMessage job = (BytesMessage) consumer.receive();
                int number = job.readInt();
                System.out.println("+" + number);
                Thread.sleep(job.readInt());
                System.out.println("-" + number);
                job.acknowledge();
            }
        } catch (JMSException | InterruptedException e) {
            throw new RuntimeException(e);
        }
    }

    public static void main(String[] args) throws Exception {
        Load.haltAtFailure();
        byte[] padding = new byte[Integer.parseInt(args[4]) - 2 * Integer.BYTES];
        ConnectionFactory factory = Load.factory(args[0], args[1], padding.length);
        for (int i = 0; i < Integer.parseInt(args[3]); i++) {
            Connection connection = factory.createConnection();
            connection.start();
            Session session = connection.createSession(false, Session.CLIENT_ACKNOWLEDGE);
            MessageConsumer consumer = session.createConsumer(session.createQueue(args[2]));
            new Thread(() -> work(consumer)).start();
        }
        Session session = Load.session(factory);
        MessageProducer producer = session.createProducer(session.createQueue(args[2]));
        System.out.println("ready");

        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            String[] words = line.split(" ");
            int number = Integer.parseInt(words[0]);
            BytesMessage job = session.createBytesMessage();
            job.setStringProperty("JMSXGroupID", words[1]);
            job.writeInt(number);
            job.writeInt(Integer.parseInt(words[2]));
            job.writeBytes(padding);
            producer.send(job);
            if (!input.ready() || number % 500 == 0) session.commit();
        }
        Runtime.getRuntime().halt(0);
    }
}
