import type { Verdict } from '../part.js';
import { hasMethods, type Kind } from './kind.js';

/** What is read of the status of an agent of `quorate/supervisor`, or of a fleet of them. */
interface SupervisorStatus {
  readonly problem: string | null;
  /** Of an agent. */
  readonly programs?: readonly { readonly name: string; readonly state: string }[];
  /** Of a fleet: members that are not ready. */
  readonly missing?: readonly string[];
  readonly rollout: { readonly to: string; readonly phase: string; readonly reason: string | null } | null;
  /** The last change of the options of programs. */
  readonly change?: { readonly phase: string } | null;
}

interface Supervisor {
  /** `null` while a fleet has not read its store. */
  status(): SupervisorStatus | null;
  deploy(version: string): unknown;
}

/** Programs that are kept running: an `Agent`, or a fleet. They have commands and events of their own. */
export const supervisorKind: Kind = {
  kind: 'agent',
  complete(part) {
    if (!hasMethods<Supervisor>(part, 'status', 'deploy')) return null;
    return { verdict: () => judge(part.status()) };
  },
};

/** States in which a program does what it should. */
const fine = ['ready', 'stopped', 'exited'];

function judge(status: SupervisorStatus | null): Verdict | null {
  if (status === null) return null;
  const { problem, programs = [], rollout, change } = status;
  const missing = status.missing ?? programs.filter(({ state }) => !fine.includes(state)).map(({ name }) => name);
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
