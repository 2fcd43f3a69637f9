declare module 'opossum' {
  /** The subset of the API that the benchmarks use. */
  export default class CircuitBreaker<T> {
    constructor(action: () => Promise<T>, options?: { timeout?: number | false });
    fire(): Promise<T>;
    shutdown(): void;
  }
}
