import amqp, { type ChannelModel } from 'amqplib';
import { execFile } from 'node:child_process';
import { realpathSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { delimiter, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { freePorts } from '../../e2e/process/free-ports.ts';
import { until } from '../until.ts';
import { findProgram } from './installed.ts';
import { startServer } from './server.ts';

export interface RabbitMqServer {
  readonly port: number;
  /** @param port - an alternative port, such as a relay's */
  connect(port?: number): Promise<ChannelModel>;
  /** Runs `rabbitmqctl`. */
  control(...args: readonly string[]): Promise<unknown>;
  /** Kills the server and restarts it with its data. */
  restart(): Promise<void>;
  stop(): Promise<void>;
}

/** Starts conda-forge's RabbitMQ with a private Erlang port mapper (epmd). Startup takes about 12 s of CPU time. */
export async function startRabbitMq(): Promise<RabbitMqServer> {
  const scripts = dirname(realpathSync(findProgram('rabbitmqctl')!));
  const erlang = join(scripts, '../../erlang/bin');
  const [port, epmdPort, clusterPort] = (await freePorts(3)) as [number, number, number];
  const epmd = await startServer({
    command: join(erlang, 'epmd'),
    args: () => ['-d', '-address', '127.0.0.1', '-port', `${epmdPort}`],
    isReady: 'epmd running',
  });
  const { folder } = epmd;
  const env = {
    PATH: `${erlang}${delimiter}${process.env['PATH']}`,
    HOME: folder,
    LANG: 'C.UTF-8',
    ERL_EPMD_PORT: `${epmdPort}`,
    RUNNING_UNDER_SYSTEMD: 'true', // makes the script exec the server, so that signals reach it
    RABBITMQ_NODENAME: 'test@localhost',
    RABBITMQ_DIST_PORT: `${clusterPort}`,
    RABBITMQ_CONFIG_FILE: join(folder, 'rabbitmq.conf'),
    RABBITMQ_ENABLED_PLUGINS_FILE: join(folder, 'plugins'),
    RABBITMQ_MNESIA_BASE: join(folder, 'data'),
    RABBITMQ_LOG_BASE: join(folder, 'log'),
    RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: '+S 1 +sbwt none +sbwtdcpu none +sbwtdio none -start_epmd false',
    RABBITMQ_CTL_ERL_ARGS: '+S 1 -start_epmd false -kernel inet_dist_use_interface {127,0,0,1}',
  };
  const settings = `listeners.tcp.1 = 127.0.0.1:${port}\ndistribution.listener.interface = 127.0.0.1\n`;
  await writeFile(env.RABBITMQ_CONFIG_FILE, settings);
  await writeFile(env.RABBITMQ_ENABLED_PLUGINS_FILE, '[].');
  const server = await startServer({
    command: join(scripts, 'rabbitmq-server'),
    args: () => [],
    options: { env, cwd: folder },
    isReady: async () => true, // checked below instead: on a busy machine, startup exceeds the default timeout
    stopSignal: 'SIGKILL',
  });
  const connect = (to = port): Promise<ChannelModel> => amqp.connect(`amqp://127.0.0.1:${to}`, { noDelay: true });
  const stop = (): Promise<void> => server.stop().then(() => epmd.stop());
  const untilReady = async (): Promise<void> => {
    await until(async () => server.process.exitCode !== null || (await (await connect()).close(), true));
    if (server.process.exitCode === null) return;
    await stop();
    throw new Error(`rabbitmq-server ended with ${server.process.exitCode}`);
  };
  await untilReady();
  return {
    port,
    connect,
    control: (...args) => promisify(execFile)(join(scripts, 'rabbitmqctl'), args, { env, cwd: folder }),
    restart: () => server.restart().then(untilReady),
    stop,
  };
}
