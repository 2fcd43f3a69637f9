import { existsSync, realpathSync } from 'node:fs';
import { delimiter, join } from 'node:path';

/** The engines, databases and checkers that tests start, each with the files that it needs, and what brings them on Debian, which has neither Consul nor MySQL. */
const engines = {
  etcd: { files: ['etcd'], packages: 'etcd-server' },
  zookeeper: { files: ['/usr/share/java/zookeeper.jar'], packages: 'libzookeeper-java default-jre-headless' },
  redis: { files: ['redis-server'], packages: 'redis-server' },
  consul: { files: ['consul'], packages: null },
  nats: { files: ['nats-server'], packages: 'nats-server' },
  kafka: { files: ['gcc', '/usr/include/librdkafka/rdkafka_mock.h'], packages: 'gcc libc6-dev librdkafka-dev' },
  postgres: { files: ['postgres'], packages: 'postgresql' },
  mariadb: { files: ['mariadbd', 'my_print_defaults'], packages: 'mariadb-server-core mariadb-client-core' },
  mysql: { files: ['mysqld'], packages: null },
  rabbitmq: { files: ['rabbitmqctl'], packages: null },
  nginx: { files: ['nginx'], packages: 'nginx-light' },
  prometheus: { files: ['promtool'], packages: 'prometheus' },
  chromium: { files: ['chromium'], packages: 'chromium' },
  etcdctl: { files: ['etcdctl'], packages: 'etcd-client' },
  grpcurl: { files: ['grpcurl'], packages: null },
  kubernetes: { files: ['kube-apiserver', 'kube-controller-manager'], packages: null },
} as const;

export type EngineName = keyof typeof engines;

/** Where Debian puts servers that are not for all users. */
const folders = [...(process.env['PATH'] ?? '').split(delimiter), '/usr/sbin', '/usr/lib/postgresql/15/bin'];

/** In `npm test` no server counts as installed. */
const areHidden = process.env['TEST_SERVERS'] === 'hidden';

/** The path of a program; `null` when it is not installed. */
export function findProgram(name: string): string | null {
  if (areHidden) return null;
  // MariaDB installs a link to itself under the name of MySQL's server.
  // Of RabbitMQ, the tests know only the layout of conda-forge.
  const isIt = (path: string): boolean =>
    existsSync(path) &&
    (name !== 'mysqld' || !realpathSync(path).endsWith('mariadbd')) &&
    (name !== 'rabbitmqctl' || realpathSync(path).includes('/lib/rabbitmq/sbin/'));
  return folders.map((folder) => join(folder, name)).find(isIt) ?? null;
}

/** Whether the tests of an engine can run here. */
export function isInstalled(name: EngineName): boolean {
  if (areHidden) return false;
  return engines[name].files.every((file) => (file.startsWith('/') ? existsSync(file) : findProgram(file) !== null));
}

/** What is not tested here, and how to change that; `null` when all engines are there. */
export function missingEngines(): string | null {
  const missing = (Object.keys(engines) as EngineName[]).filter((name) => !isInstalled(name));
  if (missing.length === 0) return null;
  const packages = missing.flatMap((name) => engines[name].packages ?? []);
  const sentences = [`Not installed, so not tested: ${missing.join(', ')}`];
  if (missing.includes('consul')) sentences.push('conda-forge has consul');
  if (missing.includes('mysql')) sentences.push('conda-forge has mysql-server');
  if (missing.includes('rabbitmq')) sentences.push('conda-forge has rabbitmq-server');
  if (missing.includes('grpcurl')) sentences.push('conda-forge has grpcurl');
  if (missing.includes('kubernetes')) sentences.push('conda-forge has kubernetes-server');
  if (packages.length > 0) sentences.push(`On Debian: apt-get install ${packages.join(' ')}`);
  return sentences.join('. ');
}
