import { SMALL_BYTES } from '../budget.js';

const MAX_REQUESTS = 1000;
const MAX_KEY_BYTES = 512;

/** Remembers which requests got large answers, so that the same request can wait for room before its handler runs. */
export class AnswerSizes {
  /** The size of the last large answer. */
  last = 0;
  readonly #sizes = new Map<string, number>();

  /** The size of the last answer to a request, if it was large. */
  get(key: string): number | undefined {
    return this.#sizes.size === 0 ? undefined : this.#sizes.get(key);
  }

  set(key: string, bytes: number): void {
    if (this.#sizes.size > 0) this.#sizes.delete(key);
    if (bytes <= SMALL_BYTES) return;
    if (this.#sizes.size === MAX_REQUESTS) this.#sizes.delete(this.#sizes.keys().next().value!);
    this.#sizes.set(key, bytes);
    this.last = bytes;
  }
}

/** The key of a request in {@link AnswerSizes}. */
export function keyOf(path: string, { buffer, byteOffset, length }: Uint8Array): string {
  return `${path} ${Buffer.from(buffer, byteOffset, length).toString('latin1', 0, MAX_KEY_BYTES)}`;
}
