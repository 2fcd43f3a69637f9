import { existsSync, realpathSync } from 'node:fs';
import { homedir } from 'node:os';
import { delimiter, join } from 'node:path';

/** The programs and files that an engine needs, and the Debian or conda-forge packages that provide them. */
interface Engine {
  readonly files: readonly string[];
  readonly debian?: readonly string[];
  readonly conda?: string;
}

export const NGINX_STREAM = '/usr/lib/nginx/modules/ngx_stream_module.so';

/** The servers and tools that tests start. */
const engines = {
  etcd: { files: ['etcd'], debian: ['etcd-server'] },
  zookeeper: {
    files: ['java', '/usr/share/java/zookeeper.jar'],
    debian: ['libzookeeper-java', 'default-jre-headless'],
  },
  redis: { files: ['redis-server'], debian: ['redis-server'] },
  consul: { files: ['consul'], conda: 'consul' },
  nats: { files: ['nats-server'], debian: ['nats-server'] },
  kafka: { files: ['gcc', '/usr/include/librdkafka/rdkafka_mock.h'], debian: ['gcc', 'libc6-dev', 'librdkafka-dev'] },
  postgres: { files: ['postgres', 'initdb'], debian: ['postgresql'] },
  patroni: { files: ['patroni'], debian: ['patroni', 'python3-etcd'] },
  pgbouncer: { files: ['pgbouncer'], debian: ['pgbouncer'] },
  mariadb: { files: ['mariadbd', 'my_print_defaults'], debian: ['mariadb-server-core', 'mariadb-client-core'] },
  mysql: { files: ['mysqld'], conda: 'mysql-server' },
  rabbitmq: { files: ['rabbitmqctl'], conda: 'rabbitmq-server' },
  nginx: { files: ['nginx'], debian: ['nginx-light'] },
  nginxStream: { files: ['nginx', NGINX_STREAM], debian: ['nginx-light', 'libnginx-mod-stream'] },
  mosquitto: { files: ['mosquitto', 'mosquitto_pub', 'mosquitto_sub'], debian: ['mosquitto', 'mosquitto-clients'] },
  prometheus: { files: ['promtool'], debian: ['prometheus'] },
  chromium: { files: ['chromium'], debian: ['chromium'] },
  etcdctl: { files: ['etcdctl'], debian: ['etcd-client'] },
  grpcurl: { files: ['grpcurl'], conda: 'grpcurl' },
  kubernetes: { files: ['kube-apiserver', 'kube-controller-manager'], conda: 'kubernetes-server' },
} satisfies Record<string, Engine>;

export type EngineName = keyof typeof engines;

/** `PATH`, plus the folders outside it where Debian installs servers. */
const folders = [...(process.env['PATH'] ?? '').split(delimiter), '/usr/sbin', '/usr/lib/postgresql/15/bin'];

/** In `npm test` no server counts as installed. */
const areHidden = process.env['TEST_SERVERS'] === 'hidden';
/** The system and long suites must fail if a server is missing, rather than skip its tests. */
const areRequired = process.env['TEST_SERVERS'] === 'required';

/** The folder where `.ci/install-servers` installs a conda-forge package. */
export function condaFolder(name: string): string {
  return join(process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'), 'quorate', 'servers', name);
}

/** The path of a program; `null` when it is not installed. */
export function findProgram(name: string): string | null {
  if (areHidden) return null;
  // Skip MariaDB's `mysqld` symlink. For RabbitMQ, the tests support only conda-forge's layout.
  const isUsable = (path: string): boolean =>
    existsSync(path) &&
    (name !== 'mysqld' || !realpathSync(path).endsWith('mariadbd')) &&
    (name !== 'rabbitmqctl' || realpathSync(path).includes('/lib/rabbitmq/sbin/'));
  const conda = Object.values<Engine>(engines).find(({ files }) => files.includes(name))?.conda;
  const searched = conda === undefined ? folders : [...folders, join(condaFolder(conda), 'bin')];
  return searched.map((folder) => join(folder, name)).find(isUsable) ?? null;
}

/** Whether an engine's tests can run on this machine. Throws if the engine is missing and servers are required. */
export function isInstalled(name: EngineName): boolean {
  if (areHidden) return false;
  if (hasFiles(name)) return true;
  if (!areRequired) return false;
  throw new Error(
    `${name} is not installed; run "bash .ci/run servers", or leave its tests out with TEST_SERVERS=optional`,
  );
}

function hasFiles(name: EngineName): boolean {
  return engines[name].files.every((file) => (file.startsWith('/') ? existsSync(file) : findProgram(file) !== null));
}

/** The engines that are not installed. */
export function missingEngines(): (Engine & { readonly name: EngineName })[] {
  const names = Object.keys(engines) as EngineName[];
  return names.filter((name) => !hasFiles(name)).map((name) => ({ name, ...engines[name] }));
}
