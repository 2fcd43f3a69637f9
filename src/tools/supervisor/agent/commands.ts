import { readdirSync } from 'node:fs';
import type { PartCommand } from '../../inspect/part.ts';
import type { Agent } from './agent.ts';

/** The agent's operator commands on the `quorate/inspect` status page. */
export function agentCommands(agent: Agent, versions: string | null): Readonly<Record<string, PartCommand>> {
  const programs = (): readonly string[] => agent.status().programs.map(({ name }) => name);
  const restart: PartCommand = {
    description: 'Stops a program and starts it again.',
    args: { program: { type: 'text', description: 'its name', choices: programs } },
    run: ({ program }) => agent.restart(String(program)),
  };
  const abort: PartCommand = {
    description: 'Rolls back the upgrade in progress, or else the change of options.',
    run: () => agent.abort(),
  };
  if (versions === null) return { restart, abort };
  const installed = (): string[] =>
    readdirSync(versions)
      .filter((name) => !name.startsWith('.'))
      .sort();
  return {
    restart,
    deploy: {
      description: 'Upgrades all programs one after the other, and rolls back if the version is bad.',
      args: { version: { type: 'text', description: 'the new version', choices: installed } },
      run: ({ version }) => agent.deploy(String(version)),
    },
    abort,
  };
}
