import { Child } from '../child.ts';
import type { Case, Suite, Unit } from '../harness.ts';
import type { Question } from '../heartbeats/subject.ts';

/*
 * With 100,000 peers, measures the cost of receiving a heartbeat (including the monitor's timers), the cost of sending
 * one, and the monitor's memory per peer.
 */

const program = new URL('../heartbeats/subject.ts', import.meta.url);

function caseOf(name: string, unit: Unit, question: Omit<Question, 'seconds'>): Case {
  const child = new Child<Question, number>(program);
  const close = (): void => child.close();
  return {
    name,
    unit,
    async measure(seconds) {
      const value = await child.ask({ ...question, seconds });
      if (unit === 'bytes') close(); // leftovers from this round would distort the next
      return value;
    },
    close,
  };
}

const suite: Suite = () => [
  caseOf('received, fixed timeout', 'ns/op', { what: 'received', detector: 'fixed timeout' }),
  caseOf('received, phi', 'ns/op', { what: 'received', detector: 'phi' }),
  caseOf('parsed, with load and metadata', 'ns/op', { what: 'parsed', detector: 'fixed timeout' }),
  caseOf('sent, for each peer', 'ns/op', { what: 'sent', detector: 'fixed timeout' }),
  caseOf('a peer, fixed timeout', 'bytes', { what: 'bytes', detector: 'fixed timeout' }),
  caseOf('a peer, phi without its window', 'bytes', { what: 'bytes', detector: 'phi' }),
];

export default suite;
