import { nemesis, type TraceEvent } from '../../../../src/entries/testing.ts';
import { Probes } from './probe.ts';

export const nodes = ['a', 'b', 'c'];
export const NOISY = { loss: 0.1, duplication: 0.1, delayed: 0.1, delayMs: [1, 50], clockDrift: 0.05 } as const;

export function busyRun(seed: number, onEvent?: (event: TraceEvent) => void): Probes {
  const faults = nemesis({ seed, nodes, durationMs: 5000 });
  const probes = new Probes({ seed, faults, ...(onEvent === undefined ? {} : { onEvent }) }, NOISY);
  for (let at = 0; at < 5000; at += 10) {
    probes.simulation.after(at, () => {
      if (probes.host('a').up) probes.send('a', 'b', `${at}`);
      if (probes.host('c').up) probes.command('c', { type: 'write', values: [at] });
    });
  }
  probes.simulation.run(5000);
  return probes;
}
