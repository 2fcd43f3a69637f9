import { seededRandom } from '../../../src/core/random.ts';
import { sleep } from '../../../src/core/waiting/index.ts';
import { systemClock } from '../../../src/entries/core.ts';
import { pause as freeze } from '../../e2e/process/pause.ts';
import { finalStateAnomalies } from './check.ts';
import { now, readOperationLogs, type SoakHistory } from './history.ts';
import type { Processes } from './processes.ts';

/** How long processes may take to recover from a fault, or to converge at the end. Generous, for busy machines. */
const TIMEOUT_MS = 60_000;

/** Injects a fault, and resolves with a function that heals it. */
type Fault = (processes: Processes, victim: string, other: string) => Promise<() => unknown>;

async function kill(processes: Processes, ids: readonly string[]): Promise<() => void> {
  await Promise.all(ids.map((id) => processes.kill(id)));
  return () => ids.forEach((id) => processes.start(id));
}

/** Stalls every link that touches all the given processes, without closing its connections. */
async function partition({ links }: Processes, ends: readonly string[], heal: 'resume' | 'reset'): Promise<() => void> {
  const relays = links
    .filter(({ from, to }) => ends.every((end) => end === from || end === to))
    .map(({ relay }) => relay);
  for (const relay of relays) relay.stall();
  return () => {
    for (const relay of relays) {
      if (heal === 'reset') relay.cut();
      relay.resume();
    }
  };
}

const KILL_ALL = 'kill all members and clients';

const KILLS: Readonly<Record<string, Fault>> = {
  'kill VICTIM': (processes, victim) => kill(processes, [victim]),
  'kill all members': (processes) => kill(processes, processes.members),
  [KILL_ALL]: (processes) => kill(processes, processes.ids),
};

const FAULTS: Readonly<Record<string, Fault>> = {
  ...KILLS,
  'pause VICTIM': (processes, victim) => freeze(processes.pid(victim)),
  'cut VICTIM off, and deliver late': (processes, victim) => partition(processes, [victim], 'resume'),
  'cut VICTIM off, and reset its connections': (processes, victim) => partition(processes, [victim], 'reset'),
  'cut VICTIM from OTHER': (processes, victim, other) => partition(processes, [victim, other], 'resume'),
};

/**
 * A soak injects all kinds of faults for `seconds`. If `kills` is set, it instead injects only kills, until that many
 * processes have been killed.
 */
export interface Plan {
  readonly seconds: number;
  readonly kills?: number;
  /** For how many seconds all processes are down once, halfway through. It does not count towards `seconds`. */
  readonly outage?: number;
  readonly seed: number;
}

/** The result of a soak test. */
export interface SoakResult {
  readonly history: SoakHistory;
  readonly faults: number;
  /** Descriptions of the processes that crashed or got stuck. */
  readonly anomalies: readonly string[];
}

/** Injects one fault after another under load, then stops the load and waits for the data to converge. */
export async function soak(
  processes: Processes,
  { seconds, kills, outage = 0, seed }: Plan,
  log: (line: string) => void,
): Promise<SoakResult> {
  const { ids, members } = processes;
  const random = seededRandom(seed);
  const pick = <Item>(items: readonly Item[]): Item => items[Math.floor(random() * items.length)]!;
  const stuck = await waitForProgress(processes);
  const start = now();
  let isOutageDue = outage > 0;
  const progress = (): number =>
    kills === undefined ? ((now() - start) / 1000 - (isOutageDue ? 0 : outage)) / seconds : processes.restarts / kills;
  let faults = 0;
  for (; stuck.length + processes.crashes.length === 0 && (isOutageDue || progress() < 1); faults++) {
    const isOutage: boolean = isOutageDue && progress() >= 0.5;
    if (isOutage) isOutageDue = false;
    const [name, fault] = isOutage
      ? [KILL_ALL, KILLS[KILL_ALL]!]
      : pick(Object.entries(kills === undefined ? FAULTS : KILLS));
    const anyone = pick(ids);
    const ms = isOutage ? outage * 1000 : 200 + random() * 3000;
    const victim = (random() < 0.5 ? members.find((id) => processes.status(id).leads) : undefined) ?? anyone;
    const other = pick(members.filter((id) => id !== victim));
    const who = processes.status(victim).leads === true ? `the leader ${victim}` : victim;
    const heal = await fault(processes, victim, other);
    await sleep(systemClock, ms);
    await heal();
    const healedAt = now();
    stuck.push(...(await waitForProgress(processes)));
    const what = `${name.replace('VICTIM', who).replace('OTHER', other)} (${Math.round(ms)} ms)`;
    log(`${Math.round((now() - start) / 1000)} s: ${what}; all had answers ${Math.round(now() - healedAt)} ms later`);
    await sleep(systemClock, random() * 1000);
  }
  processes.sendToAll('rest');
  stuck.push(...(await untilAll(processes, 'does not end its calls', (id) => processes.status(id).isResting === true)));
  const calls = readOperationLogs(processes.logPaths);
  let history: SoakHistory = { ...calls, ends: {} };
  for (const end = now() + TIMEOUT_MS; stuck.length + processes.crashes.length === 0 && now() < end;) {
    processes.sendToAll('show');
    stuck.push(
      ...(await untilAll(processes, 'does not show its data', (id) => processes.status(id).contents !== undefined)),
    );
    history = { ...calls, ends: Object.fromEntries(ids.map((id) => [id, processes.status(id).contents ?? {}])) };
    if (finalStateAnomalies(history).length === 0) break;
  }
  return { history, faults, anomalies: [...processes.crashes, ...stuck] };
}

function waitForProgress(processes: Processes): Promise<string[]> {
  const answers = (id: string): number => processes.status(id).answers ?? 0;
  const before = new Map(processes.ids.map((id) => [id, answers(id)]));
  return untilAll(processes, 'gets no answer', (id) => answers(id) > before.get(id)!);
}

/**
 * Waits until the condition holds for all processes, or one crashes. Returns a message for each process that timed out.
 */
async function untilAll(processes: Processes, what: string, condition: (id: string) => boolean): Promise<string[]> {
  for (const end = now() + TIMEOUT_MS; ;) {
    await sleep(systemClock, 50);
    const late = processes.ids.filter((id) => !condition(id));
    if (late.length === 0 || processes.crashes.length > 0) return [];
    if (now() > end) return late.map((id) => `stuck: ${id} ${what} within ${TIMEOUT_MS / 1000} s`);
  }
}
