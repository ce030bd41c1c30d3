import java.util.Map;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.table.api.TableEnvironment;

/** The job of compare.py for Flink, with one task and without checkpoints. Arguments: IN OUT_FOLDER */
public class Minutes {
  public static void main(String[] paths) throws Exception {
    String here = "127.0.0.1";
    TableEnvironment flink = TableEnvironment.create(Configuration.fromMap(Map.of(
        "parallelism.default", "1", "pipeline.object-reuse", "true", "table.local-time-zone", "UTC",
        "rest.bind-port", "0", "rest.address", here, "rest.bind-address", here, "jobmanager.bind-host", here,
        "jobmanager.rpc.address", here, "taskmanager.bind-host", here, "taskmanager.host", here)));
    // The header cannot be parsed, and so has no time.
    flink.executeSql("""
        CREATE TABLE readings (
          millis BIGINT, sensor STRING, reading DOUBLE,
          happened AS TO_TIMESTAMP_LTZ(IFNULL(millis, 0), 3),
          WATERMARK FOR happened AS happened - INTERVAL '5' SECOND)
        WITH ('connector' = 'filesystem', 'format' = 'csv', 'csv.ignore-parse-errors' = 'true', 'path' = '%s')
        """.formatted(paths[0]));
    flink.executeSql("""
        CREATE TABLE means (begins BIGINT, sensor STRING, events BIGINT, mean DOUBLE)
        WITH ('connector' = 'filesystem', 'format' = 'csv', 'path' = '%s')
        """.formatted(paths[1]));
    flink.executeSql("""
        INSERT INTO means
        SELECT MIN(millis) / 60000 * 60000, sensor, COUNT(*), AVG(reading)
        FROM TABLE(TUMBLE(TABLE readings, DESCRIPTOR(happened), INTERVAL '1' MINUTE))
        WHERE millis IS NOT NULL
        GROUP BY sensor, window_start, window_end
        """).await();
    System.exit(0);
  }
}
