import { QuorateError, type Cancel, type NodeId } from '../../src/entries/core.ts';
import { VirtualClock } from '../../src/entries/testing.ts';

/** A virtual clock that counts its armed timers. */
export class CountingClock extends VirtualClock {
  armed = 0;

  override after(ms: number, callback: () => void): Cancel {
    this.armed++;
    let over = false;
    const end = (): void => {
      if (!over) this.armed--;
      over = true;
    };
    const cancel = super.after(ms, () => {
      end();
      callback();
    });
    return () => {
      end();
      cancel();
    };
  }
}

/** A member's response and its delay. With `never`, the member does not respond. */
export interface Behaviour {
  readonly ms: number;
  readonly says: 'yes' | 'refuses' | 'fails' | 'breaks' | 'never' | 'throws';
}

export const definiteError = new QuorateError('disk-full', 'no room');
export const ambiguousError = new QuorateError('connection-lost', 'gone', { outcome: 'unknown' });

/** Fake members that respond according to a script, and record the requests. */
export class ScriptedMembers {
  readonly clock: CountingClock;
  /** The member and time of each request. */
  readonly asked: (readonly [NodeId, number])[] = [];
  /** The member and time of each request that was aborted before its response. */
  readonly aborted: (readonly [NodeId, number])[] = [];
  readonly signals = new Map<NodeId, AbortSignal>();
  readonly #script: Readonly<Record<NodeId, Behaviour>>;

  constructor(script: Readonly<Record<NodeId, Behaviour>>, clock = new CountingClock()) {
    this.#script = script;
    this.clock = clock;
  }

  readonly request = (member: NodeId, signal: AbortSignal): Promise<string> => {
    const { ms, says } = this.#script[member]!;
    this.asked.push([member, this.clock.now()]);
    this.signals.set(member, signal);
    if (says === 'throws') throw definiteError;
    return new Promise((resolve, reject) => {
      const abort = (): void => {
        this.aborted.push([member, this.clock.now()]);
        cancel();
        reject(signal.reason);
      };
      const cancel = this.clock.after(says === 'never' ? 1e9 : ms, () => {
        signal.removeEventListener('abort', abort);
        if (says === 'fails') reject(definiteError);
        else if (says === 'breaks') reject(ambiguousError);
        else resolve(says === 'refuses' ? 'no' : `${member} yes`);
      });
      signal.addEventListener('abort', abort, { once: true });
    });
  };

  readonly accepts = (answer: string): boolean => answer !== 'no';
}

/** The outcome of a promise and the time at which it settled, for synchronous inspection. */
export interface PromiseOutcome<Value> {
  value?: Value;
  error?: unknown;
  at?: number;
}

export function watch<Value>(promise: PromiseLike<Value>, clock: VirtualClock): PromiseOutcome<Value> {
  const watched: PromiseOutcome<Value> = {};
  promise.then(
    (value) => Object.assign(watched, { value, at: clock.now() }),
    (error: unknown) => Object.assign(watched, { error, at: clock.now() }),
  );
  return watched;
}

const words = { y: 'yes', n: 'refuses', f: 'fails', b: 'breaks', t: 'throws' } as const;

/** `'a:y10 b:f20 c:-'`: a says yes after 10 ms, b fails after 20 ms, c never answers. */
export function script(text: string): Record<NodeId, Behaviour> {
  return Object.fromEntries(
    text
      .split(' ')
      .filter(Boolean)
      .map((part): [NodeId, Behaviour] => {
        const [member, what] = part.split(':') as [string, string];
        const says = words[what[0] as keyof typeof words] ?? 'never';
        return [member, { ms: Number(what.slice(1) || 0), says }];
      }),
  );
}

export async function flushMicrotasks(): Promise<void> {
  for (let turn = 0; turn < 50; turn++) await Promise.resolve();
}
