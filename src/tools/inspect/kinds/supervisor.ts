import type { Verdict } from '../part.ts';
import { hasMethods, type Kind } from './kind.ts';

/** The status fields that the inspection reads from an agent or a fleet of `quorate/supervisor`. */
interface SupervisorStatus {
  readonly problem: string | null;
  /** Agent only: the supervised programs. */
  readonly programs?: readonly { readonly name: string; readonly state: string }[];
  /** Fleet only: the members that are not ready. */
  readonly missing?: readonly string[];
  readonly rollout: { readonly to: string; readonly phase: string; readonly reason: string | null } | null;
  /** The status of the most recent rollout of changed program options. */
  readonly change?: { readonly phase: string } | null;
}

interface Supervisor {
  /** `null` while a fleet has not read its store. */
  status(): SupervisorStatus | null;
  deploy(version: string): unknown;
}

/** Inspection support for a supervisor `Agent` or fleet. Both provide their own commands and events. */
export const supervisorKind: Kind = {
  kind: 'agent',
  extend(part) {
    if (!hasMethods<Supervisor>(part, 'status', 'deploy')) return null;
    return { verdict: () => verdictOf(part.status()) };
  },
};

const healthyStates = ['ready', 'stopped', 'exited'];

/**
 * Summarises a supervisor's health. A rollout's phase is `forward` while it is deploying, `back` while it is rolling
 * back, and `reverted` after a rollback.
 */
function verdictOf(status: SupervisorStatus | null): Verdict | null {
  if (status === null) return null;
  const { problem, programs = [], rollout, change } = status;
  const missing =
    status.missing ?? programs.filter(({ state }) => !healthyStates.includes(state)).map(({ name }) => name);
  const warning = (verdict: string): Verdict => ({ level: 'warning', verdict });
  if (problem !== null) return warning(`The supervisor cannot do its work: ${problem}.`);
  if (rollout?.phase === 'back') return warning(`Version ${rollout.to} is being rolled back.`);
  if (rollout?.phase === 'forward') return { level: 'well', verdict: `Version ${rollout.to} is being deployed.` };
  if (change?.phase === 'back') return warning('New options of the programs are being rolled back.');
  if (change?.phase === 'reverted') return warning('New options of the programs were rolled back: correct them.');
  if (missing.length > 0) return warning(`Not ready: ${missing.join(', ')}.`);
  const reverted = rollout?.phase === 'reverted' ? ` Version ${rollout.to} was rolled back.` : '';
  return { level: 'well', verdict: `All programs are ready.${reverted}` };
}
