import { Child } from '../child.ts';
import type { Question } from '../detector/speed-subject.ts';
import type { Case, Suite } from '../harness.ts';
import { peer } from '../peers.ts';

/*
 * Measures the cost of a heartbeat and of each query method, with full default windows. Also measures a detector's size
 * without its samples, averaged over 100,000 instances in a fresh process. Heartbeats arrive every second, up to 30 ms
 * late.
 */
const NAMES = [
  'FixedTimeout',
  'MissedChecks',
  'ChenNfdS',
  'ChenNfdE',
  'TwoWindow',
  'Bertier',
  'LogisticPhi',
  'NormalPhi',
  'ExponentialPhi',
];
/** The npm package that each detector is compared with. `afd` follows Cassandra, and the other uses a histogram. */
const PEERS = { ExponentialPhi: 'afd', LogisticPhi: 'adaptive-accrual-failure-detector' } as const;
const CALLS = ['heartbeat', 'isSuspect', 'suspicion', 'deadline'] as const;

const program = new URL('../detector/speed-subject.ts', import.meta.url);

function casesOf(name: string, peerName?: string): Case[] {
  const subject = peerName ?? name;
  const timing = new Child<Question, number>(program);
  const peerLabel = peerName === undefined ? {} : { peer: peer(peerName) };
  const calls = CALLS.filter((what) => peerName === undefined || what !== 'deadline').map((what): Case => {
    const measure = (seconds: number): Promise<number> => timing.ask({ subject, what, seconds });
    return { name: `${name}, ${what}`, unit: 'ns/op', ...peerLabel, measure };
  });
  const measure = async (seconds: number): Promise<number> => {
    const child = new Child<Question, number>(program); // measure memory in a fresh process
    const bytes = await child.ask({ subject, what: 'bytes', seconds });
    child.close();
    return bytes;
  };
  return [
    ...calls,
    { name: `${name}, besides samples`, unit: 'bytes', ...peerLabel, measure, close: () => timing.close() },
  ];
}

/** The mean cost per detector when all kinds share a process, which makes their common code polymorphic. */
function combinedCases(): Case[] {
  const child = new Child<Question, number>(program);
  return CALLS.map((what) => ({
    name: `all kinds in one process, ${what}`,
    unit: 'ns/op',
    measure: async (seconds) => (await child.ask({ subject: 'together', what, seconds })) / NAMES.length,
    close: () => child.close(),
  }));
}

const suite: Suite = () => {
  const each = NAMES.flatMap((name) => {
    const peerName = PEERS[name as keyof typeof PEERS] as string | undefined;
    return [...casesOf(name), ...(peerName === undefined ? [] : casesOf(name, peerName))];
  });
  return [...each, ...combinedCases()];
};

export default suite;
