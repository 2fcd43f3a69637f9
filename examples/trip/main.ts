/**
 * Travellers book a flight, a hotel and a car from three sellers with separate databases. An agency ensures that a trip
 * gets all three or none. The sellers and the agency are separate processes, and you can toggle faults. At the end, the
 * inventory is compared with the bookings.
 */
import { Crowd } from '../helpers/crowd.ts';
import { parseFaultOptions, runFaults, createPrinter, type FaultOptions, type Print } from '../helpers/faults.ts';
import { Processes } from '../helpers/processes.ts';
import { interrupted, runProgram } from '../helpers/program.ts';
import { TransactionLogs } from '../helpers/stories.ts';
import { agency, DAYS, seller, SELLERS, type Booking, type Trip } from './contracts.ts';
import { FAULTS } from './faults.ts';

/** Runs the example and returns the exit code. */
async function main(): Promise<number> {
  const description = 'Travellers book trips of a flight, a hotel and a car.';
  const exitCodes = '0 all places are accounted for, 1 some are not';
  const example = { folder: 'trip', description, faults: FAULTS, exitCodes, canKill: true };
  const options = parseFaultOptions(example, process.argv.slice(2));
  const logs = new TransactionLogs();
  const file = new URL('./service.ts', import.meta.url);
  await using processes = await Processes.open(file, [...SELLERS, 'agency'], logs.add);
  const work = run(options, processes, logs, createPrinter(options));
  work.catch(() => {}); // after a signal, `work` fails when the processes are killed
  return await Promise.race([work, interrupted]);
}

async function run(options: FaultOptions, processes: Processes, logs: TransactionLogs, print: Print): Promise<number> {
  print({ event: 'open' }, 'The agency is open.');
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
    print({ event: 'second', booked, soldOut }, `${String(booked).padStart(8)}${String(soldOut).padStart(10)}`);
  };
  const header = '  booked  sold out';
  const takeStory = logs.takeLongest;
  await runFaults(options, { scene: processes, faults: FAULTS, say: print, header, count, takeStory, processes });
  await travellers.stop();
  count();
  return compare(travellers, processes, print);
}

/** Compares each seller's inventory with the trips that were booked. @returns the exit code */
async function compare(travellers: Crowd<Trip, Booking>, processes: Processes, print: Print): Promise<number> {
  let wrong = 0;
  for (const name of SELLERS) {
    const inventory = await processes.client(name, seller).places();
    for (const day of DAYS) {
      const { free, held, sold } = inventory[day]!;
      const booked = travellers.answered.filter(({ order, answer }) => order.day === day && answer.isBooked).length;
      const isRight = sold === booked && held === 0;
      if (!isRight) wrong++;
      const verdict = isRight ? 'right' : `WRONG: ${booked} trips were booked`;
      const text = `${name.padEnd(7)}${day.padEnd(10)}${sold} sold, ${held} held, ${free} free  ${verdict}`;
      print({ event: 'places', seller: name, day, free, held, sold, booked }, text);
    }
  }
  print({ event: 'end', wrong }, wrong === 0 ? 'All places are accounted for.' : `${wrong} days are wrong.`);
  return wrong === 0 ? 0 : 1;
}

await runProgram(main);
