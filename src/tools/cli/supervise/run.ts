import { execFile } from 'node:child_process';
import { QuorateError } from '../../../base/core/errors.js';
import { reasonOf } from '../../../base/core/reason.js';
import { warn as warnOnce } from '../../../base/core/report.js';
import { systemClock } from '../../../base/core/system.js';
import { pause, pauseInBackground } from '../../../base/waiting/index.js';
import { AgentClient, type FoundStatus } from '../../supervisor/agent/agent-client.js';
import { openAgent, type Agent } from '../../supervisor/agent/agent.js';
import type { ProgramStatus } from '../../supervisor/agent/status.js';
import type { FleetMember } from '../../supervisor/fleet/fleet-member.js';
import type { FleetPlan } from '../../supervisor/fleet/view.js';
import type { RolloutStatus } from '../../supervisor/rollout/upgrades.js';
import { helpOf } from '../help.js';
import type { Streams } from '../shell.js';
import { table } from '../text.js';
import type { SuperviseCommand } from './arguments.js';
import { readConfig, readJsonFile, type Configuration } from './config.js';
import { fleetText, openFleet, type OpenFleet } from './fleet.js';

/** How often to look how an upgrade is, in milliseconds. */
const LOOK_MS = 200;

type Say = (data: object, text: string) => void;
type DeployCommand = Exclude<SuperviseCommand, { readonly type: 'help' | 'supervise' }>;

/** What upgrades programs: an agent or a fleet. */
interface Deployer {
  deploy(version: string): Promise<void>;
  abort(): Promise<void>;
  /** What is known of it, and whether anything goes on. */
  look(): Promise<{
    readonly status: object;
    readonly text: string;
    readonly running: boolean;
    readonly rollout: RolloutStatus | null;
  }>;
}

/** Runs a command of an agent. Returns the exit code. */
export async function runSuperviseCommand(command: SuperviseCommand, { out, error }: Streams): Promise<number> {
  if (command.type === 'help') {
    out(helpOf('supervise'));
    return 0;
  }
  const say = (data: object, text: string): void => out(command.json ? `${JSON.stringify(data)}\n` : `${text}\n`);
  const warn = (text: string): void => error(`quorate: WARNING: ${text}\n`);
  const config = await readConfig(command.config, command.type === 'supervise' ? warn : () => {});
  if (command.type === 'supervise') return supervise(command.config, config, say, error);
  if (config.fleet === null) return deploy(command, agentDeployer(config), say);
  const { fleet, store } = await openFleet(config.fleet, config.options);
  try {
    if (command.type === 'plan') {
      await fleet.set((await readJsonFile('FILE', command.file, warn)) as FleetPlan);
      return 0;
    }
    const look: Deployer['look'] = async () => {
      const status = await fleet.status();
      return { status, text: fleetText(status), running: status.controller !== null, rollout: status.rollout };
    };
    return await deploy(command, { deploy: (version) => fleet.deploy(version), abort: () => fleet.abort(), look }, say);
  } finally {
    await store.close();
  }
}

function agentDeployer({ options }: Configuration): Deployer {
  const client = new AgentClient(options.directory);
  return {
    deploy: (version) => client.deploy(version),
    abort: () => client.abort(),
    look: async () => {
      const status = client.status();
      return { status, text: agentText(status), running: status.running, rollout: status.rollout };
    },
  };
}

async function deploy(command: DeployCommand, deployer: Deployer, say: Say): Promise<number> {
  switch (command.type) {
    case 'status': {
      const { status, text, running, rollout } = await deployer.look();
      say(status, rollout === null ? text : `${text}\n${rolloutText(rollout, running)}`);
      return running ? 0 : 1;
    }
    case 'plan':
      throw new QuorateError('no-fleet', 'this command needs `fleet` in the configuration file');
    case 'abort':
      await deployer.abort();
      return follow(deployer, 'reverted', say);
    case 'deploy':
      await deployer.deploy(command.version);
      return follow(deployer, 'done', say);
  }
}

/** Runs an agent until a signal ends it. SIGHUP reads the programs again, SIGUSR2 ends the agent without them. */
async function supervise(path: string, config: Configuration, say: Say, error: Streams['error']): Promise<number> {
  const agent = await openAgent(config.options);
  agent.events((event) => say({ event: event.name, message: event.message }, event.message));
  const reload = (): void => void reloadPrograms(agent, path, error);
  process.on('SIGHUP', reload);
  const systemd = new AbortController();
  let opened: OpenFleet | null = null;
  let member: FleetMember | undefined;
  let keepsPrograms = true; // a start that fails leaves them to the next agent
  try {
    opened = config.fleet && (await openFleet(config.fleet, config.options));
    member = opened?.fleet.join(agent, config.fleet!.host);
    void keepWatchdog(systemd.signal);
    notifySystemd('READY=1');
    keepsPrograms = (await nextSignal('SIGTERM', 'SIGINT', 'SIGUSR2')) === 'SIGUSR2';
    notifySystemd('STOPPING=1');
  } finally {
    process.off('SIGHUP', reload);
    await member?.close();
    await opened?.store.close();
    await (keepsPrograms ? agent.leave() : agent.close());
    systemd.abort();
  }
  const message = keepsPrograms ? 'the agent has ended, and its programs go on' : 'all programs have stopped';
  say({ event: 'agent-ended', message }, message);
  return 0;
}

async function reloadPrograms(agent: Agent, path: string, error: Streams['error']): Promise<void> {
  try {
    const { options } = await readConfig(path, (text) => error(`quorate: WARNING: ${text}\n`));
    if (options.programs !== undefined) agent.setPrograms(options.programs);
  } catch (cause) {
    error(`quorate: the programs stay as they are: ${reasonOf(cause)}\n`);
  }
}

function nextSignal(...names: readonly NodeJS.Signals[]): Promise<NodeJS.Signals> {
  return new Promise((resolve) => {
    for (const name of names) process.on(name, () => resolve(name)); // a second one must not kill the agent
  });
}

/**
 * Tells systemd how this process is, if it was started by it. By a command, since Node.js has no datagrams on Unix
 * sockets: the unit needs `NotifyAccess=all`.
 */
function notifySystemd(assignment: string): void {
  if (process.env.NOTIFY_SOCKET === undefined) return;
  execFile('systemd-notify', [assignment], (error) => {
    if (error !== null) warnOnce({}, 'not-notified', `systemd was not told ${assignment}: ${reasonOf(error)}`);
  });
}

/** Tells systemd that this process is alive, in half the time that it may take, until the signal aborts. */
async function keepWatchdog(signal: AbortSignal): Promise<void> {
  const everyMs = Number(process.env.WATCHDOG_USEC) / 1000 / 2;
  while (everyMs >= 1) {
    await pauseInBackground(systemClock, everyMs, signal);
    if (signal.aborted) return;
    notifySystemd('WATCHDOG=1');
  }
}

/** Shows how an upgrade goes until it is over. Ending this does not end the upgrade. */
async function follow(deployer: Deployer, wanted: RolloutStatus['phase'], say: Say): Promise<number> {
  for (let last = ''; ;) {
    const { rollout, running } = await deployer.look();
    if (rollout === null) throw new QuorateError('no-rollout', 'the agent knows of no upgrade');
    const text = rolloutText(rollout, running);
    if (text !== last) say({ running, ...rollout }, text);
    last = text;
    if (rollout.phase === 'done' || rollout.phase === 'reverted') return rollout.phase === wanted ? 0 : 1;
    await pause(systemClock, LOOK_MS);
  }
}

/** How an upgrade is, in a line. */
function rolloutText(rollout: RolloutStatus, running: boolean): string {
  const { to, phase, reason, waitsFor, stuck } = rollout;
  const waits = waitsFor === null ? '' : `; ${stuck ? 'STUCK, ' : ''}waits for ${waitsFor}`;
  const stands = running ? waits : '; it stands still, since no agent runs';
  switch (phase) {
    case 'forward':
      return `upgrade to ${to}${stands}`;
    case 'back':
      return `upgrade to ${to} goes back: ${reason}${stands}`;
    case 'done':
      return `all programs run ${to}`;
    case 'reverted':
      return `the upgrade to ${to} is undone: ${reason}`;
  }
}

/** How an agent and its programs are. */
function agentText({ running, pid, programs, problem }: FoundStatus): string {
  const rows = programs.map((program) => [
    program.name,
    running ? program.state : 'unknown',
    program.version ?? '',
    program.pid === null ? '' : `pid ${program.pid}`,
    endsText(program),
    program.says,
  ]);
  const agent = running ? `the agent runs as process ${pid}` : 'NO AGENT RUNS: start it with quorate supervise';
  return [
    ...(rows.length === 0 ? [] : [table(rows).trimEnd()]),
    agent,
    ...(problem === null ? [] : [`PROBLEM ${problem}`]),
  ].join('\n');
}

function endsText({ ends, lastEnd }: ProgramStatus): string {
  if (ends === 0 || lastEnd === null) return '';
  const { error, signal, code } = lastEnd;
  const how = error ?? signal ?? (code === null ? 'unknown' : `code ${code}`);
  return ends === 1 ? `ended: ${how}` : `ended ${ends} times in a row: ${how}`;
}
