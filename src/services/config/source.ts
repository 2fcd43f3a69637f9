import type { Clock } from '../../core/clock.ts';
import type { ConfigProblem } from './config-error.ts';

/**
 * Settings by name. Values are strings, numbers, booleans, null, arrays and nested objects. Other values, such as
 * dates, are passed on unchanged.
 */
export type ConfigValues = Readonly<Record<string, unknown>>;

/** The settings that one source provides. */
export interface ConfigLayer {
  readonly values: ConfigValues;
  /** Returns where a setting is defined, such as `config.yaml:3`, for messages. @defaultValue the name of the source */
  readonly placeOf?: (path: readonly string[]) => string | undefined;
  /**
   * Extra values, such as environment variables, that a reference like `${HOME}` can name. They are not settings
   * themselves.
   *
   * @defaultValue none
   */
  readonly variables?: ConfigValues;
  /**
   * @internal The assignments to each variable in a `.env` file, in line order. References in these values are expanded
   *   too.
   */
  readonly definitions?: ReadonlyMap<string, readonly Definition[]>;
  /** @internal Returns the name of the variable that defines a setting. */
  readonly variableOf?: (path: readonly string[]) => string | undefined;
  /** @internal Whether the source may hold the names of other programs, as variables without a prefix do. */
  readonly isShared?: boolean;
  /** @internal The variables that Kubernetes has injected. Those like `REDIS_PORT=tcp://…` are not in `variables`. */
  readonly serviceLinks?: ReadonlyMap<string, string | undefined>;
  /** @internal Whether the source is a file, where `$NAME` may be meant as a reference. */
  readonly isFile?: true;
  /** @internal Whether the source may be half-written for as long as it keeps changing, as a file may. */
  readonly mustSettle?: true;
  /** @internal Problems that count only if the schema reads the setting. */
  readonly conflicts?: readonly ConfigProblem[];
  /** @internal Settings that are named without a value. They count as not set. */
  readonly empty?: readonly (readonly string[])[];
}

/** @internal A line that sets a variable. */
export interface Definition {
  /** The value, in the reference syntax of settings. */
  readonly template: string;
  readonly line: number;
  /** Whether the value is in single quotes. */
  readonly isLiteral: boolean;
  /** Why the value is refused, and a warning about it. Both count only if a setting uses the value. */
  readonly problem?: string | undefined;
  readonly warning?: string | undefined;
}

/** The callbacks that a watched source calls. */
export interface ConfigSourceListener {
  /** Call this when something may have changed; the source is then read again. Extra calls are harmless. */
  readonly changed: () => void;
  /** Call this when watching has failed, so that changes may be missed from now on. */
  readonly failed: (error: unknown) => void;
}

/** @internal What a `Config` passes to `read`. */
export interface ConfigReadOptions {
  readonly signal: AbortSignal;
  readonly clock: Clock;
  /** Whether the program has asked for this read, by opening the config or by `reload`. */
  readonly isExplicit: boolean;
}

/** A source of settings: a file, the environment, a store, or your own function. */
export interface ConfigSource {
  /** The name in error messages, such as `config.yaml`. */
  readonly name: string;
  /**
   * Reads all settings of this source. It may return new values at each call, such as credentials. If it throws or
   * rejects, the current settings stay, and it is read again later.
   */
  read(options: { readonly signal: AbortSignal }): ConfigLayer | Promise<ConfigLayer>;
  /** Reports changes to `listener` until the returned function is called. Optional. */
  watch?(listener: ConfigSourceListener): () => void;
}

/** Settings that are defined in code. Put them first, because later sources win. */
export function defaults(values: ConfigValues, name = 'defaults'): ConfigSource {
  return { name, read: () => ({ values }) };
}
