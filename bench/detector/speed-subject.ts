/**
 * Measures one detector, ours or a peer's. Each detector runs in its own process, as in a real program: otherwise
 * shared call sites would become polymorphic and slow every detector down.
 */
import type * as Detectors from 'quorate/detector';
import type { FailureDetector } from 'quorate/detector';
import { answer } from '../child.ts';
import { keep } from '../harness.ts';
import { liveBytes } from '../memory.ts';

/** The measurement to run: nanoseconds per call, or bytes per detector excluding its samples. */
export interface Question {
  readonly subject: string;
  readonly what: 'heartbeat' | 'isSuspect' | 'suspicion' | 'deadline' | 'bytes';
  readonly seconds: number;
}

/** The common interface of our detectors and the peers'. */
interface Subject {
  heartbeat(at: number, sequence: number): void;
  isSuspect(now: number): boolean;
  suspicion(now: number): number;
  deadline?(): number;
}

interface DetectorLoader {
  /** The default window size in samples; 0 if the detector has no window. */
  readonly window: number;
  /** Imports only the library under test. */
  load(): Promise<(windowSize: number) => Subject>;
}

const ourLoaders: Readonly<Record<string, DetectorLoader>> = {
  FixedTimeout: ours(
    0,
    ({ FixedTimeout }) =>
      () =>
        new FixedTimeout(),
  ),
  MissedChecks: ours(
    0,
    ({ MissedChecks }) =>
      () =>
        new MissedChecks(),
  ),
  ChenNfdS: ours(
    0,
    ({ ChenNfdS }) =>
      () =>
        new ChenNfdS({ firstSentAt: 0 }),
  ),
  ChenNfdE: ours(
    32,
    ({ ChenNfdE }) =>
      (windowSize) =>
        new ChenNfdE({ windowSize }),
  ),
  TwoWindow: ours(
    1000,
    ({ TwoWindow }) =>
      (windowSize) =>
        new TwoWindow({ windowSize }),
  ),
  Bertier: ours(
    1000,
    ({ Bertier }) =>
      (windowSize) =>
        new Bertier({ windowSize }),
  ),
  LogisticPhi: ours(
    1000,
    ({ LogisticPhi }) =>
      (windowSize) =>
        new LogisticPhi({ windowSize }),
  ),
  NormalPhi: ours(
    1000,
    ({ NormalPhi }) =>
      (windowSize) =>
        new NormalPhi({ windowSize }),
  ),
  ExponentialPhi: ours(
    1000,
    ({ ExponentialPhi }) =>
      (windowSize) =>
        new ExponentialPhi({ windowSize }),
  ),
};

/** Calls all of our detectors, to measure their cost in a program that uses every kind. */
const together: DetectorLoader = {
  window: 1000,
  load: async () => {
    const all = await Promise.all(
      Object.values(ourLoaders).map(async (loader) => (await loader.load())(loader.window || 1)),
    );
    return () => ({
      heartbeat: (at, sequence) => {
        for (const instance of all) instance.heartbeat(at, sequence);
      },
      isSuspect: (now) => all.filter((instance) => instance.isSuspect(now)).length > 0,
      suspicion: (now) => all.reduce((sum, instance) => sum + instance.suspicion(now), 0),
      deadline: () => all.reduce((sum, instance) => sum + instance.deadline!(), 0),
    });
  },
};

const loaders: Readonly<Record<string, DetectorLoader>> = {
  ...ourLoaders,
  together,
  'adaptive-accrual-failure-detector': {
    window: 1000,
    load: async () => {
      const { FailureDetector } = await import('adaptive-accrual-failure-detector');
      return (sampleSize) => {
        const detector = new FailureDetector({ sampleSize });
        return {
          heartbeat: (at) => detector.registerHeartbeat(at),
          isSuspect: (now) => detector.checkFailure(now),
          suspicion: (now) => detector.calculateFailureProbability(now),
        };
      };
    },
  },
  afd: {
    window: 1000, // its default is 100; use the same size as the others
    load: async () => {
      const { default: afd } = await import('afd');
      return (windowSize) => {
        const detector = afd(windowSize, 1);
        return {
          heartbeat: (at) => detector.report(at),
          isSuspect: (now) => detector.phi(now) >= 8,
          suspicion: (now) => detector.phi(now),
        };
      };
    },
  },
};

/** Takes the module's exports, and returns a function that creates a detector with a given window size. */
type DetectorFactory = (detectors: typeof Detectors) => (windowSize: number) => FailureDetector;

function ours(window: number, make: DetectorFactory): DetectorLoader {
  return { window, load: async () => make(await import('quorate/detector')) };
}

const INTERVAL = 1000;
/** Heartbeat delays of up to 30 ms, and query times of up to 1.5 intervals after the last heartbeat. */
const delays = Float64Array.from({ length: 4096 }, (_, i) => (((i * 7919) % 4096) / 4096) * 30);
const waits = Float64Array.from({ length: 4096 }, (_, i) => 30 + (((i * 5051) % 4096) / 4096) * 1.5 * INTERVAL);
const arrivalOf = (sequence: number): number => sequence * INTERVAL + delays[sequence & 4095]!;

/** The detector and its heartbeat sequence persist across measurements. */
let detector: Subject | undefined;
let sent = 1; // some libraries treat time 0 as unset

answer(async ({ subject, what, seconds }: Question): Promise<number> => {
  const loader = loaders[subject]!;
  const { window } = loader;
  const make = await loader.load();
  if (what === 'bytes') return measureBytes(() => make(100), window === 0 ? 0 : 100);
  if (detector === undefined) {
    detector = make(window);
    for (; sent < 2 * window + 100; sent++) detector.heartbeat(arrivalOf(sent), sent);
  }
  return what === 'heartbeat' ? timeHeartbeats(detector, seconds) : timeQueries(detector, what, seconds);
});

function timeHeartbeats(subject: Subject, seconds: number): number {
  return nsPerCall(seconds, (calls) => {
    for (const end = sent + calls; sent < end; sent++) subject.heartbeat(arrivalOf(sent), sent);
  });
}

type QueryMethod = Exclude<Question['what'], 'heartbeat' | 'bytes'>;

/** One loop per method keeps call sites monomorphic. Summing the results avoids boxing numbers. */
const loops: Readonly<Record<QueryMethod, (subject: Subject, last: number, calls: number) => number>> = {
  isSuspect: (subject, last, calls) => {
    let sum = 0;
    for (let i = 0; i < calls; i++) if (subject.isSuspect(last + waits[i & 4095]!)) sum++;
    return sum;
  },
  suspicion: (subject, last, calls) => {
    let sum = 0;
    for (let i = 0; i < calls; i++) sum += subject.suspicion(last + waits[i & 4095]!);
    return sum;
  },
  deadline: (subject, _last, calls) => {
    let sum = 0;
    for (let i = 0; i < calls; i++) sum += subject.deadline!();
    return sum;
  },
};

function timeQueries(subject: Subject, what: QueryMethod, seconds: number): number {
  const last = arrivalOf(sent - 1);
  return nsPerCall(seconds, (calls) => keep(loops[what](subject, last, calls)));
}

/** Returns CPU nanoseconds per call. Nothing here waits, and CPU time is largely unaffected by other processes. */
function nsPerCall(seconds: number, run: (calls: number) => void): number {
  const start = process.cpuUsage().user;
  let took = 0;
  let calls = 0;
  for (; took < seconds * 1e6; took = process.cpuUsage().user - start, calls += 4096) run(4096);
  return (1000 * took) / calls;
}

/** Returns the mean size of 100,000 detectors with full windows, excluding their 8-byte samples. */
function measureBytes(make: () => Subject, samples: number): number {
  const COUNT = 100_000;
  const all = new Array<Subject | undefined>(COUNT).fill(undefined);
  const before = liveBytes();
  for (let i = 0; i < COUNT; i++) {
    const instance = (all[i] = make());
    for (let sequence = 1; sequence <= samples + 2; sequence++) instance.heartbeat(arrivalOf(sequence), sequence);
  }
  const overhead = (liveBytes() - before) / COUNT - 8 * samples;
  keep(all);
  return overhead;
}
