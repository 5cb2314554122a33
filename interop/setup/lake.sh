# Readers of Iceberg tables: PyIceberg, ClickHouse, DuckDB, Spark and Flink. Spark's libraries also give a REST catalog.
python lake/requirements.txt "$cache/lake-python"

# Spark 4.1 and Flink 2.1, for which Iceberg has runtimes, do not support Java 25.
need_java_17
jars lake/spark "$cache/lake"
java_release=17 classes "$cache/lake" "$cache/lake" lake/spark/*.java
jars lake/flink "$cache/lake-flink"
java_release=17 classes "$cache/lake-flink" "$cache/lake-flink" lake/flink/*.java
