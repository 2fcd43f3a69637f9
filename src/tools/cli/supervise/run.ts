/**
 * Implements `quorate supervise`, which runs an agent that keeps this machine's programs running, and `quorate deploy`,
 * which upgrades the programs of one agent or of a fleet of agents.
 */
import { execFile } from 'node:child_process';
import { isTemporary } from '../../../core/error-meaning.ts';
import { QuorateError } from '../../../core/errors.ts';
import { reasonOf } from '../../../core/reason.ts';
import { processWarner } from '../../../core/report.ts';
import { systemClock } from '../../../core/system.ts';
import { sleep, sleepInBackground } from '../../../core/waiting/index.ts';
import { AgentClient, type FoundStatus } from '../../supervisor/agent/agent-client.ts';
import { openAgent, type Agent } from '../../supervisor/agent/agent.ts';
import { changeText } from '../../supervisor/agent/events.ts';
import type { VersionSource } from '../../supervisor/agent/source.ts';
import type { ProgramStatus } from '../../supervisor/agent/status.ts';
import type { FleetPlan } from '../../supervisor/fleet/view.ts';
import { isInProgress, type RolloutStatus } from '../../supervisor/rollout/upgrades.ts';
import { helpText } from '../help.ts';
import type { Streams } from '../shell.ts';
import { escapeControls } from '../terminal.ts';
import { table } from '../text.ts';
import type { SuperviseCommand } from './arguments.ts';
import { readConfig, readJsonFile, type Configuration } from './config.ts';
import { fleetText, openFleet } from './fleet.ts';

/** How often to poll an upgrade's status, in milliseconds. */
const POLL_MS = 200;

type Print = (data: object, text: string) => void;
type DeployCommand = Exclude<SuperviseCommand, { readonly type: 'help' | 'supervise' }>;

/** The deploy operations shared by an agent and a fleet. */
interface Deployer {
  deploy(version: string, source?: VersionSource): Promise<void>;
  abort(): Promise<void>;
  /**
   * Reads the current status. `running` is whether an agent is there to carry out upgrades. `rollout` is the latest
   * version upgrade, and `change` is the latest rolling change of program options.
   */
  poll(): Promise<{
    readonly status: object;
    readonly text: string;
    readonly running: boolean;
    readonly rollout: RolloutStatus | null;
    readonly change?: RolloutStatus | null;
  }>;
}

/** Runs a `supervise` or `deploy` command. Returns the exit code. */
export async function runSuperviseCommand(command: SuperviseCommand, { out, error }: Streams): Promise<number> {
  if (command.type === 'help') {
    out(helpText('supervise'));
    return 0;
  }
  const print = (data: object, text: string): void => out(command.json ? `${JSON.stringify(data)}\n` : `${text}\n`);
  const config = await readConfig(command.config);
  if (command.type === 'supervise') return supervise(command.config, config, print, error);
  if (config.fleet === null) return deploy(command, agentDeployer(config), print);
  const { fleet, store } = await openFleet(config.fleet, config.options);
  try {
    if (command.type === 'plan') {
      await fleet.set((await readJsonFile('FILE', command.file)) as FleetPlan);
      const { change } = await fleet.status();
      if (change?.phase === 'forward') print(change, `${changeText(change)}; see quorate deploy status`);
      return 0;
    }
    const poll: Deployer['poll'] = async () => {
      const status = await fleet.status();
      return { ...status, status, text: fleetText(status), running: status.controller !== null };
    };
    return await deploy(command, { deploy: fleet.deploy.bind(fleet), abort: () => fleet.abort(), poll }, print);
  } finally {
    await store.close();
  }
}

function agentDeployer({ options }: Configuration): Deployer {
  const client = new AgentClient(options.directory);
  return {
    deploy: client.deploy.bind(client),
    abort: () => client.abort(),
    poll: async () => {
      const status = client.status();
      return { ...status, status, text: agentText(status) };
    },
  };
}

async function deploy(command: DeployCommand, deployer: Deployer, print: Print): Promise<number> {
  switch (command.type) {
    case 'status': {
      const { status, text, running, rollout, change } = await deployer.poll();
      const lines = [text, rollout && rolloutText(rollout, running), change && changeLine(change, running)];
      print(status, lines.filter(Boolean).join('\n'));
      return running ? 0 : 1;
    }
    case 'plan':
      throw new QuorateError('no-fleet', 'this command needs `fleet` in the configuration file');
    case 'abort': {
      const { rollout } = await deployer.poll();
      await deployer.abort();
      return follow(deployer, isInProgress(rollout) ? 'rollout' : 'change', 'reverted', print);
    }
    case 'deploy':
      await deployer.deploy(command.version, command.source);
      return follow(deployer, 'rollout', 'done', print);
  }
}

/**
 * Runs an agent until a signal stops it. SIGHUP reloads the program list. SIGUSR2 stops the agent but leaves its
 * programs running.
 */
async function supervise(path: string, config: Configuration, print: Print, error: Streams['error']): Promise<number> {
  const agent = await openAgent(config.options);
  agent.events((event) => print({ event: event.name, message: event.message }, escapeControls(event.message)));
  const hasAdopted = agent.status().programs.some(({ pid }) => pid !== null);
  let reloads = Promise.resolve();
  const reload = (): void => void (reloads = reloads.then(() => reloadPrograms(agent, path, error)));
  process.on('SIGHUP', reload);
  const systemd = new AbortController();
  let keepsPrograms = true;
  try {
    keepsPrograms = (await runUntilSignal(agent, config, systemd.signal)) === 'SIGUSR2';
  } catch (cause) {
    // Keep the programs running if the store is unavailable, or if they were adopted from an earlier agent. A
    // misconfigured first start stops them.
    keepsPrograms = hasAdopted || isTemporary(cause);
    throw cause;
  } finally {
    await (keepsPrograms ? agent.leave() : agent.close()).finally(() => systemd.abort());
    process.off('SIGHUP', reload); // remove it last: an unhandled SIGHUP would kill the agent
  }
  const message = keepsPrograms ? 'the agent has stopped, and its programs keep running' : 'all programs have stopped';
  print({ event: 'agent-ended', message }, message);
  return 0;
}

/** Joins the fleet, if there is one, and waits for a signal that stops the agent. */
async function runUntilSignal(agent: Agent, config: Configuration, watchdog: AbortSignal): Promise<NodeJS.Signals> {
  const openedFleet = config.fleet && (await openFleet(config.fleet, config.options));
  try {
    const member = openedFleet?.fleet.join(agent, config.fleet!.host);
    void pingWatchdog(watchdog);
    notifySystemd('READY=1');
    const signal = await nextSignal('SIGTERM', 'SIGINT', 'SIGUSR2');
    notifySystemd('STOPPING=1');
    await member?.close();
    return signal;
  } finally {
    await openedFleet?.store.close().catch((cause: unknown) => processWarner.warn('not-closed', reasonOf(cause)));
  }
}

async function reloadPrograms(agent: Agent, path: string, error: Streams['error']): Promise<void> {
  try {
    const { options } = await readConfig(path);
    if (options.programs !== undefined) agent.setPrograms(options.programs);
  } catch (cause) {
    error(`quorate: the programs stay as they are: ${escapeControls(reasonOf(cause))}\n`);
  }
}

function nextSignal(...names: readonly NodeJS.Signals[]): Promise<NodeJS.Signals> {
  return new Promise((resolve) => {
    // Stay subscribed: a second signal must not kill the agent.
    for (const name of names) process.on(name, () => resolve(name));
  });
}

/**
 * Sends a status notification if running under systemd. Uses `systemd-notify`, since Node.js lacks Unix datagram
 * sockets, so the unit needs `NotifyAccess=all`.
 */
function notifySystemd(assignment: string): void {
  if (process.env.NOTIFY_SOCKET === undefined) return;
  execFile('systemd-notify', [assignment], (error) => {
    if (error !== null)
      processWarner.warn('not-notified', `could not send ${assignment} to systemd: ${reasonOf(error)}`);
  });
}

/** Pings systemd's watchdog at half its timeout, until the signal aborts. */
async function pingWatchdog(signal: AbortSignal): Promise<void> {
  const everyMs = Number(process.env.WATCHDOG_USEC) / 1000 / 2;
  while (everyMs >= 1) {
    await sleepInBackground(systemClock, everyMs, signal);
    if (signal.aborted) return;
    notifySystemd('WATCHDOG=1');
  }
}

/**
 * Prints the progress of an upgrade or options change until it finishes. Interrupting the command does not stop the
 * rollout.
 */
async function follow(
  deployer: Deployer,
  kind: 'rollout' | 'change',
  goalPhase: RolloutStatus['phase'],
  print: Print,
): Promise<number> {
  let targetVersion: string | undefined;
  for (let last = ''; ;) {
    const { [kind]: rollout = null, running } = await deployer.poll();
    if (rollout === null) throw new QuorateError('no-rollout', 'the agent has no record of an upgrade');
    targetVersion ??= rollout.to;
    if (
      goalPhase === 'done' &&
      rollout.to !== targetVersion &&
      Object.values(rollout.from).every((from) => from === targetVersion)
    ) {
      print(
        { running, ...rollout },
        escapeControls(`all programs ran ${targetVersion}, and the upgrade to ${rollout.to} has begun`),
      );
      return 0;
    }
    const text = (kind === 'rollout' ? rolloutText : changeLine)(rollout, running);
    if (text !== last) print({ running, ...rollout }, text);
    last = text;
    if (rollout.phase === 'done' || rollout.phase === 'reverted') return rollout.phase === goalPhase ? 0 : 1;
    await sleep(systemClock, POLL_MS);
  }
}

/** Formats an upgrade's status as one line. */
function rolloutText(rollout: RolloutStatus, running: boolean): string {
  const { to, phase, reason } = rollout;
  const texts = {
    forward: `upgrade to ${to}`,
    back: `upgrade to ${to} is rolling back: ${reason}`,
    done: `all programs run ${to}`,
    reverted: `the upgrade to ${to} was rolled back: ${reason}`,
  };
  return escapeControls(texts[phase] + progressText(rollout, running));
}

/** Formats the status of an options change as one line. */
function changeLine(change: RolloutStatus, running: boolean): string {
  return escapeControls(changeText(change) + progressText(change, running));
}

function progressText(rollout: RolloutStatus, running: boolean): string {
  const { waitsFor, stuck } = rollout;
  if (!isInProgress(rollout)) return '';
  if (!running) return '; paused, because no agent is running';
  return waitsFor === null ? '' : `; ${stuck ? 'STUCK, ' : ''}waits for ${waitsFor}`;
}

/**
 * Formats the status of an agent and its programs. The last column (`says`) is the status text that a program reports
 * about itself.
 */
function agentText({ running, pid, programs, problem }: FoundStatus): string {
  const rows = programs.map((program) => [
    program.name,
    running ? program.state : 'unknown',
    program.version ?? '',
    program.pid === null ? '' : `pid ${program.pid}`,
    exitsText(program),
    program.says,
  ]);
  const agent = running ? `the agent runs as process ${pid}` : 'NO AGENT RUNS: start it with quorate supervise';
  return [
    ...(rows.length === 0 ? [] : [table(rows).trimEnd()]),
    agent,
    ...(problem === null ? [] : [`PROBLEM ${escapeControls(problem)}`]),
  ].join('\n');
}

/** Describes how often a program has exited in a row (`ends`), and the cause of its last exit. */
function exitsText({ ends, lastEnd }: ProgramStatus): string {
  if (ends === 0 || lastEnd === null) return '';
  const { error, signal, code } = lastEnd;
  const cause = error ?? signal ?? (code === null ? 'unknown' : `code ${code}`);
  return ends === 1 ? `ended: ${cause}` : `ended ${ends} times in a row: ${cause}`;
}
