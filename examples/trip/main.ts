/**
 * Travellers book a flight, a hotel and a car from three sellers with separate databases. An agency ensures that a trip
 * gets all three or none. The sellers and the agency are separate processes, and you can toggle faults. At the end, the
 * inventory is compared with the bookings.
 */
import { Crowd } from '../helpers/crowd.js';
import { parseFaultOptions, playFaults, sayTo, type FaultOptions, type Say } from '../helpers/faults.js';
import { Processes } from '../helpers/processes.js';
import { interrupted, runProgram } from '../helpers/program.js';
import { Stories } from '../helpers/stories.js';
import { agency, DAYS, seller, SELLERS, type Booking, type Trip } from './contracts.js';
import { FAULTS } from './faults.js';

/** Runs the example and returns the exit code. */
async function main(): Promise<number> {
  const description = 'Travellers book trips of a flight, a hotel and a car.';
  const exitCodes = '0 all places are accounted for, 1 some are not';
  const example = { folder: 'trip', description, faults: FAULTS, exitCodes, canKill: true };
  const options = parseFaultOptions(example, process.argv.slice(2));
  const stories = new Stories();
  const file = new URL('./service.ts', import.meta.url);
  await using processes = await Processes.open(file, [...SELLERS, 'agency'], stories.add);
  const work = run(options, processes, stories, sayTo(options));
  work.catch(() => {}); // after a signal, `work` fails when the processes are killed
  return await Promise.race([work, interrupted]);
}

async function run(options: FaultOptions, processes: Processes, stories: Stories, say: Say): Promise<number> {
  say({ event: 'open' }, 'The agency is open.');
  const { book } = processes.client('agency', agency);
  const travellers = new Crowd({
    people: 5,
    next: (person, count): Trip => ({ id: `${person}-${count}`, day: DAYS[(person + count) % DAYS.length]! }),
    ask: (trip) => book(trip),
  });
  const count = (): void => {
    const bookings = travellers.take();
    const booked = bookings.filter(({ isBooked }) => isBooked).length;
    const soldOut = bookings.length - booked;
    say({ event: 'second', booked, soldOut }, `${String(booked).padStart(8)}${String(soldOut).padStart(10)}`);
  };
  const header = '  booked  sold out';
  const takeStory = stories.takeLongest;
  await playFaults(options, { scene: processes, faults: FAULTS, say, header, count, takeStory, processes });
  await travellers.stop();
  count();
  return compare(travellers, processes, say);
}

/** Compares each seller's inventory with the trips that were booked. @returns the exit code */
async function compare(travellers: Crowd<Trip, Booking>, processes: Processes, say: Say): Promise<number> {
  let wrong = 0;
  for (const name of SELLERS) {
    const places = await processes.client(name, seller).places();
    for (const day of DAYS) {
      const { free, held, sold } = places[day]!;
      const booked = travellers.answered.filter(({ order, answer }) => order.day === day && answer.isBooked).length;
      const isRight = sold === booked && held === 0;
      if (!isRight) wrong++;
      const verdict = isRight ? 'right' : `WRONG: ${booked} trips were booked`;
      const text = `${name.padEnd(7)}${day.padEnd(10)}${sold} sold, ${held} held, ${free} free  ${verdict}`;
      say({ event: 'places', seller: name, day, free, held, sold, booked }, text);
    }
  }
  say({ event: 'end', wrong }, wrong === 0 ? 'All places are accounted for.' : `${wrong} days are wrong.`);
  return wrong === 0 ? 0 : 1;
}

await runProgram(main);
