# Readers of Iceberg tables: PyIceberg, ClickHouse and Spark. Spark's libraries also give a REST catalog.
python lake/requirements.txt "$cache/lake-python"
jars lake/spark "$cache/lake"
classes "$cache/lake" "$cache/lake" lake/spark/*.java
