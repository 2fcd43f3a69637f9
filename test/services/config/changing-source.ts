import type { ConfigLayer, ConfigSource, ConfigSourceListener, ConfigValues } from '../../../src/entries/config.ts';

/** A config source whose values the test controls. */
export class ChangingSource implements ConfigSource {
  readonly name: string;
  readonly listeners = new Set<ConfigSourceListener>();
  /** The values that `read` returns, or the error that it throws. */
  said: ConfigValues | Error;
  reads = 0;

  constructor(said: ConfigValues, name = 'changing') {
    this.said = said;
    this.name = name;
  }

  async read(): Promise<ConfigLayer> {
    this.reads++;
    if (this.said instanceof Error) throw this.said;
    return { values: this.said };
  }

  watch(listener: ConfigSourceListener): () => void {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }

  /** Replaces the values and notifies the listeners. */
  change(said: ConfigValues | Error): void {
    this.said = said;
    for (const { changed } of this.listeners) changed();
  }
}
