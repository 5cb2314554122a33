# Readers of Iceberg tables: PyIceberg, ClickHouse, DuckDB, Spark and Flink. Spark's libraries also give a REST catalog.
python lake/requirements.txt "$cache/lake-python"
jars lake/spark "$cache/lake"
classes "$cache/lake" "$cache/lake" lake/spark/*.java
jars lake/flink "$cache/lake-flink"
classes "$cache/lake-flink" "$cache/lake-flink" lake/flink/*.java
