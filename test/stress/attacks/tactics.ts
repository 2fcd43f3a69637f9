import type { AttackSocket } from './attack-socket.ts';
import { sleep, type Attacker } from './attacker.ts';

/** Runs until the attacker is stopped. */
export type Attack = (attacker: Attacker) => Promise<void>;

/** Opens a connection. */
export type Dial = (attacker: Attacker) => Promise<AttackSocket>;

/** Opens a raw TCP connection, regardless of the node's transport. */
export const plain: Dial = (attacker) => attacker.dialTcp();

/** Opens a connection that is ready for frames. */
export const dial: Dial = (attacker) => attacker.dial();
/** Opens a connection and sends a hello frame. */
export const open: Dial = (attacker) => attacker.open();

/** Repeatedly opens a connection, sends the bytes, and waits up to 100 ms for the node to close it. */
export function repeatedly(bytes: (attacker: Attacker) => Uint8Array, connect: Dial): Attack {
  return async (attacker) => {
    while (!attacker.stopped) {
      const connection = await connect(attacker);
      await connection.write(bytes(attacker));
      await Promise.race([connection.closed, sleep(100)]);
      connection.destroy();
    }
  };
}

/** Sends an incomplete message and holds the connection open. */
export function hold(prefix: (attacker: Attacker) => Uint8Array, connect: Dial): Attack {
  return async (attacker) => {
    while (!attacker.stopped) {
      const connection = await connect(attacker);
      await connection.write(prefix(attacker));
      await connection.closed;
    }
  };
}

/** Connects and sends nothing. */
export function silent(connect: Dial): Attack {
  return async (attacker) => {
    while (!attacker.stopped) await Promise.race([(await connect(attacker)).closed, sleep(60_000)]);
  };
}

/** Sends one chunk every 100 ms, then goes silent. */
export function slowly(parts: () => Iterable<Uint8Array>, connect: Dial): Attack {
  return async (attacker) => {
    while (!attacker.stopped) {
      const connection = await connect(attacker);
      for (const part of parts()) {
        if (connection.over) break;
        await connection.write(part);
        await sleep(100);
      }
      await connection.closed;
    }
  };
}

/** Writes to one connection as fast as the node reads, and reconnects when it closes. */
export function flood(
  prefix: Uint8Array,
  bytes: (attacker: Attacker) => Uint8Array,
  reading = true,
  connect = open,
): Attack {
  return async (attacker) => {
    while (!attacker.stopped) {
      const connection = await connect(attacker);
      if (!reading) connection.stopReading();
      await connection.write(prefix);
      while (!connection.over) {
        await connection.write(bytes(attacker));
        await sleep(1);
      }
    }
  };
}

/** Runs `count` copies of an attack concurrently. */
export function times(count: number, attack: Attack): Attack {
  return async (attacker) => {
    await Promise.all(Array.from({ length: count }, () => attack(attacker)));
  };
}

/** Splits bytes into one-byte chunks. */
export function* bytewise(bytes: Uint8Array): Iterable<Uint8Array> {
  for (const byte of bytes) yield Uint8Array.of(byte);
}

/** Returns random bytes. */
export function garbage({ random }: Attacker): Uint8Array {
  return random.bytes(random.length(64, 5000));
}
