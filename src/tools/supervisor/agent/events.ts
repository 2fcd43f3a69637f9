import type { Exit } from '../restarts/supervision.ts';
import type { RolloutRecord } from '../rollout/rollout.ts';

/** Something that happened to the programs of an {@link Agent}. */
export interface AgentEvent {
  /**
   * The kind of event: `program-started`, `program-ready`, `program-exited`, `program-failed`, `rollout-changed`,
   * `options-changed` or `problem`.
   */
  readonly name: string;
  /** A short, human-readable description of the event. */
  readonly message: string;
}

/** Briefly describes how a program's process exited. */
export function exitText({ code, signal, error }: Exit): string {
  if (error !== undefined) return error;
  if (signal !== null) return `was ended by ${signal}`;
  return code === null ? 'has ended' : `ended with code ${code}`;
}

/** Briefly describes an upgrade's status. */
export function rolloutText({ phase, to, reason }: RolloutRecord): string {
  switch (phase) {
    case 'forward':
      return `the upgrade to ${to} has begun`;
    case 'back':
      return `the upgrade to ${to} is rolling back: ${reason}`;
    case 'done':
      return `all programs run ${to}`;
    case 'reverted':
      return `the upgrade to ${to} was rolled back: ${reason}`;
  }
}

/** Briefly describes the status of a rolling restart that applies new program options. */
export function changeText({ phase, to, reason }: RolloutRecord): string {
  switch (phase) {
    case 'forward':
      return `change ${to} of the options is under way`;
    case 'back':
      return `change ${to} of the options is rolling back: ${reason}`;
    case 'done':
      return `change ${to} of the options is done`;
    case 'reverted':
      return `change ${to} of the options was rolled back: ${reason}`;
  }
}
