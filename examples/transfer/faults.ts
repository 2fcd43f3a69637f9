import type { Faults } from '../helpers/faults.ts';
import type { BankingSystem } from './town.ts';

/** The faults that the user can toggle, by name. */
export const FAULTS: Faults<BankingSystem> = {
  bank: {
    what: 'the bank "south" is killed',
    on: (system) => system.processes.kill('south'),
    off: (system) => system.processes.start('south'),
  },
  teller: {
    what: 'the teller is killed, who knows how far each transfer is',
    on: (system) => system.processes.kill('teller'),
    off: (system) => system.processes.start('teller'),
  },
  answers: {
    what: 'the bank "north" does its work, and two of three answers get lost',
    on: (system) => system.banks['north']!.behave({ losesAnswers: true }),
    off: (system) => system.banks['north']!.behave({}),
  },
  slow: {
    what: 'the bank "south" takes 3 seconds for each change, and its callers wait one',
    on: (system) => system.banks['south']!.behave({ slowMs: 3000 }),
    off: (system) => system.banks['south']!.behave({}),
  },
};
