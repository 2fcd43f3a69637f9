import type { Faults } from '../helpers/faults.ts';
import type { Processes } from '../helpers/processes.ts';
import { seller } from './contracts.ts';

/** The faults that the user can toggle, by name. */
export const FAULTS: Faults<Processes> = {
  hotel: {
    what: 'the hotels are killed, some with reservations that wait',
    on: (processes) => processes.kill('hotel'),
    off: (processes) => processes.start('hotel'),
  },
  agency: {
    what: 'the agency is killed, who knows how far each trip is',
    on: (processes) => processes.kill('agency'),
    off: (processes) => processes.start('agency'),
  },
  answers: {
    what: 'the airline does its work, and two of three answers get lost',
    on: (processes) => processes.client('flight', seller).loseAnswers(true),
    off: (processes) => processes.client('flight', seller).loseAnswers(false),
  },
};
