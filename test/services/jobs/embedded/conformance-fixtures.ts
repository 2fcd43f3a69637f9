import { memoryJobs } from '../../../../src/entries/jobs/embedded.ts';
import { jobEngineCases, VirtualClock, type ConformanceCase } from '../../../../src/entries/testing.ts';
import { drive } from '../drive.ts';

export const isLarge = ({ name }: ConformanceCase): boolean => /1,000|MiB/.test(name);

export function casesInMemory(): ConformanceCase[] {
  const clock = new VirtualClock(0, 1.8e12);
  const place = () => {
    const { engine } = memoryJobs({ clock });
    return { open: () => engine };
  };
  const cases = jobEngineCases({ place, clock });
  return cases.map(({ name, run }) => ({ name, run: () => drive(clock, run(), name.includes('wakes') ? 500 : 10) }));
}
