/** Settings by their names. Values are texts, numbers, booleans, null, lists and such objects; dates and others are passed on as they are. */
export type ConfigValues = Readonly<Record<string, unknown>>;

/** All that one source says. */
export interface ConfigLayer {
  readonly values: ConfigValues;
  /** Where a setting stands, for people, such as `config.yaml:3`. @defaultValue the name of the source */
  readonly placeOf?: (path: readonly string[]) => string | undefined;
  /** What references may name besides settings, such as the variables of the environment. @defaultValue none */
  readonly variables?: ConfigValues;
  /** @internal Variables whose own references are followed, each with all its definitions in their order. */
  readonly definitions?: ReadonlyMap<string, readonly Definition[]>;
  /** @internal The variable that makes a setting. */
  readonly variableOf?: (path: readonly string[]) => string | undefined;
  /** @internal What may have been meant otherwise, with its place. */
  readonly warnings?: readonly string[];
  /** @internal Names that stand without a value, and count as not written. */
  readonly empty?: readonly (readonly string[])[];
}

/** @internal A line that sets a variable. */
export interface Definition {
  /** Written as settings are. */
  readonly template: string;
  readonly line: number;
}

/** What a source calls while it is watched. */
export interface ConfigSourceListener {
  /** Something may have changed: the source is read again. May be called too often. */
  readonly changed: () => void;
  /** Changes can be missed from now on. */
  readonly failed: (error: unknown) => void;
}

/** Where settings come from: files, the environment, a store, or a function of yours. */
export interface ConfigSource {
  /** For people, in errors: `config.yaml`. */
  readonly name: string;
  /** Reads the whole layer, each time. Rejects or throws when it cannot: then the settings stay as they are. */
  read(options: { readonly signal: AbortSignal }): ConfigLayer | Promise<ConfigLayer>;
  /** Tells when something changed, until the returned function is called. Optional. */
  watch?(listener: ConfigSourceListener): () => void;
}

/** Settings that stand in the program. Put them first: later sources win. */
export function defaults(values: ConfigValues, name = 'defaults'): ConfigSource {
  return { name, read: () => ({ values }) };
}
