import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import kafkajs from 'kafkajs';

/** Kafka protocol codes for some requests and errors. For `DISCONNECT`, the mock closes the connection. */
const REQUESTS = { Produce: 0, Fetch: 1, ListOffsets: 2, OffsetCommit: 8, JoinGroup: 11, Heartbeat: 12 };
const ERRORS = {
  DISCONNECT: -195,
  NONE: 0,
  NOT_LEADER: 6,
  MESSAGE_TOO_LARGE: 10,
  NOT_ENOUGH_REPLICAS: 19,
  ILLEGAL_GENERATION: 22,
  TOPIC_AUTHORIZATION_FAILED: 29,
  GROUP_AUTHORIZATION_FAILED: 30,
};

/**
 * Three brokers of librdkafka's mock cluster, numbered from 1. It has no admin calls, and keeps 5 MiB of each
 * partition.
 */
export interface KafkaMock {
  readonly brokers: string[];
  /** A new client. */
  client(): kafkajs.Kafka;
  /** Creates a topic whose partitions have these leaders. */
  topic(name: string, leaders: readonly number[]): Promise<void>;
  lead(topic: string, partition: number, broker: number): Promise<void>;
  coordinate(groupId: string, broker: number): Promise<void>;
  setUp(broker: number, isUp: boolean): Promise<void>;
  /** Makes a broker fail or delay its next request of the given type. */
  fail(broker: number, request: keyof typeof REQUESTS, error: keyof typeof ERRORS, delayMs?: number): Promise<void>;
  stop(): Promise<void>;
}

/** The real cluster that `KAFKA_BROKERS` names, if any. Tests leave topics and groups on it, so use a disposable one. */
export const realKafka = brokersOf(process.env['KAFKA_BROKERS']);

function brokersOf(list: string | undefined): Pick<KafkaMock, 'brokers' | 'client'> | undefined {
  if (!list || process.env['TEST_SERVERS'] === 'hidden') return undefined;
  const brokers = list.split(',');
  const config = { brokers, connectionTimeout: 10_000, logLevel: kafkajs.logLevel.NOTHING };
  return { brokers, client: () => new kafkajs.Kafka(config) };
}

/** Compiles the C wrapper around the mock cluster. `start` then takes a few milliseconds. */
export async function buildKafkaMock(): Promise<{ start(): Promise<KafkaMock>; remove(): Promise<void> }> {
  const folder = await mkdtemp(join(tmpdir(), 'quorate-kafka-'));
  const program = join(folder, 'kafka-mock');
  const source = fileURLToPath(new URL('kafka-mock.c', import.meta.url));
  await promisify(execFile)('gcc', [source, '-o', program, '-lrdkafka']);
  return { start: () => start(program), remove: () => rm(folder, { recursive: true, force: true }) };
}

async function start(program: string): Promise<KafkaMock> {
  const child = spawn(program, { stdio: ['pipe', 'pipe', 'inherit'] });
  const ended = once(child, 'exit');
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const brokers = String((await lines.next()).value).split(',');
  const sendCommand = async (...words: readonly (string | number)[]): Promise<void> => {
    child.stdin.write(`${words.join(' ')}\n`);
    const answer = String((await lines.next()).value);
    if (answer !== '0') throw new Error(`the mock of Kafka answers ${answer} to: ${words.join(' ')}`);
  };
  const retry = { retries: 2, initialRetryTime: 20 };
  return {
    brokers,
    client: () => new kafkajs.Kafka({ brokers, retry, connectionTimeout: 10_000, logLevel: kafkajs.logLevel.NOTHING }),
    async topic(name, leaders) {
      await sendCommand('topic', name, leaders.length);
      for (const [partition, broker] of leaders.entries()) await sendCommand('leader', name, partition, broker);
    },
    lead: (topic, partition, broker) => sendCommand('leader', topic, partition, broker),
    coordinate: (groupId, broker) => sendCommand('coordinator', groupId, broker),
    setUp: (broker, isUp) => sendCommand(isUp ? 'up' : 'down', broker),
    fail: (broker, request, error, delayMs = 0) =>
      sendCommand('fail', broker, REQUESTS[request], ERRORS[error], delayMs),
    async stop() {
      child.stdin.end();
      await ended;
    },
  };
}
