// SPDX-License-Identifier: Apache-2.0

import static org.apache.spark.sql.functions.col;
import static org.apache.spark.sql.functions.get_json_object;

import org.apache.spark.sql.Dataset;
import org.apache.spark.sql.Row;
import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.streaming.Trigger;

/** PageViews BROKERS S3_URL counts the views of each page twice: in the topic, and in the Parquet files of s3-sink. */
public class PageViews {
    /** On a cluster, leave out the trigger, name a checkpointLocation, and write to a sink of your own. */
    static Dataset<Row> countTopic(SparkSession spark, String brokers) throws Exception {
        spark.readStream().format("kafka")
            .option("kafka.bootstrap.servers", brokers)
            .option("subscribe", "web.pageviews")
            .option("startingOffsets", "earliest")
            .load()
            .select(get_json_object(col("value").cast("string"), "$.path").as("path"))
            .groupBy("path").count()
            .writeStream().outputMode("complete").format("memory").queryName("pages")
            .trigger(Trigger.AvailableNow()).start().awaitTermination();
        return spark.table("pages");
    }

    /** The sink infers the columns from JSON, so later files can have more of them. Spark fails if a type differs. */
    static Dataset<Row> countFiles(SparkSession spark) {
        return spark.read().option("mergeSchema", true).parquet("s3a://lake/topics/web.pageviews").groupBy("path").count();
    }

    /** Prints a line of JSON for each page. */
    static void print(String source, Dataset<Row> counts) {
        for (Row row : counts.collectAsList()) System.out.println(source + " " + row.json());
    }

    public static void main(String[] args) throws Exception {
        try (SparkSession spark = SparkSession.builder().appName("pageviews")
                // These settings are for one machine.
                .master("local[2]").config("spark.sql.shuffle.partitions", 2).config("spark.ui.enabled", false)
                .config("spark.driver.host", "127.0.0.1").config("spark.driver.bindAddress", "127.0.0.1")
                .config("spark.log.level", "WARN")
                // These are for the example's S3 server.
                .config("spark.hadoop.fs.s3a.endpoint", args[1]).config("spark.hadoop.fs.s3a.endpoint.region", "us-east-1")
                .config("spark.hadoop.fs.s3a.path.style.access", true).config("spark.hadoop.fs.s3a.input.stream.type", "classic")
                .config("spark.hadoop.fs.s3a.aws.credentials.provider", "org.apache.hadoop.fs.s3a.SimpleAWSCredentialsProvider")
                .config("spark.hadoop.fs.s3a.access.key", "example").config("spark.hadoop.fs.s3a.secret.key", "example")
                .getOrCreate()) {
            print("topic", countTopic(spark, args[0]));
            print("files", countFiles(spark));
        }
    }
}
