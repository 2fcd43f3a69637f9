import type { Faults } from '../helpers/faults.js';
import type { Town } from './town.js';

/** The faults that the user can toggle, by name. */
export const FAULTS: Faults<Town> = {
  bank: {
    what: 'the bank "south" is killed',
    on: (town) => town.processes.kill('south'),
    off: (town) => town.processes.start('south'),
  },
  teller: {
    what: 'the teller is killed, who knows how far each transfer is',
    on: (town) => town.processes.kill('teller'),
    off: (town) => town.processes.start('teller'),
  },
  answers: {
    what: 'the bank "north" does its work, and two of three answers get lost',
    on: (town) => town.banks['north']!.behave({ losesAnswers: true }),
    off: (town) => town.banks['north']!.behave({}),
  },
  slow: {
    what: 'the bank "south" takes 3 seconds for each change, and its callers wait one',
    on: (town) => town.banks['south']!.behave({ slowMs: 3000 }),
    off: (town) => town.banks['south']!.behave({}),
  },
};
