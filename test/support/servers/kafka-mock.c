/* librdkafka's mock cluster with three brokers. Prints their addresses, and answers each line of its input with an error code. */
#include <librdkafka/rdkafka.h>
#include <librdkafka/rdkafka_mock.h>
#include <stdio.h>

static int obey(rd_kafka_mock_cluster_t *cluster, const char *line) {
  char name[256];
  int a, b, c, d;
  if (sscanf(line, "topic %255s %d", name, &a) == 2) return rd_kafka_mock_topic_create(cluster, name, a, 3);
  if (sscanf(line, "leader %255s %d %d", name, &a, &b) == 3) return rd_kafka_mock_partition_set_leader(cluster, name, a, b);
  if (sscanf(line, "coordinator %255s %d", name, &a) == 2) return rd_kafka_mock_coordinator_set(cluster, "group", name, a);
  if (sscanf(line, "down %d", &a) == 1) return rd_kafka_mock_broker_set_down(cluster, a);
  if (sscanf(line, "up %d", &a) == 1) return rd_kafka_mock_broker_set_up(cluster, a);
  if (sscanf(line, "fail %d %d %d %d", &a, &b, &c, &d) == 4)
    return rd_kafka_mock_broker_push_request_error_rtts(cluster, a, b, 1, c, d);
  return RD_KAFKA_RESP_ERR__INVALID_ARG;
}

int main(void) {
  char line[512];
  rd_kafka_conf_t *conf = rd_kafka_conf_new();
  rd_kafka_conf_set(conf, "log_level", "0", NULL, 0);
  rd_kafka_t *client = rd_kafka_new(RD_KAFKA_PRODUCER, conf, line, sizeof line);
  rd_kafka_mock_cluster_t *cluster = client ? rd_kafka_mock_cluster_new(client, 3) : NULL;
  if (!cluster) return 1;
  setvbuf(stdout, NULL, _IOLBF, 0);
  puts(rd_kafka_mock_cluster_bootstraps(cluster));
  while (fgets(line, sizeof line, stdin)) printf("%d\n", obey(cluster, line));
  return 0;
}
