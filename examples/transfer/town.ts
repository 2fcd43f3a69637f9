import type { ServiceClient } from 'quorate/rpc';
import { Processes } from '../helpers/processes.ts';
import { bank, BANKS, teller, type BankClient } from './contracts.ts';

/** Two banks and a teller, each a process that can be killed and started again. */
export class BankingSystem implements AsyncDisposable {
  readonly banks: Readonly<Record<string, BankClient>>;
  readonly teller: ServiceClient<typeof teller.methods>;
  readonly processes: Processes;

  private constructor(processes: Processes) {
    this.processes = processes;
    this.banks = Object.fromEntries(BANKS.map((name) => [name, processes.client(name, bank)]));
    this.teller = processes.client('teller', teller);
  }

  /** @param onMessage - receives the processes' messages */
  static async open(onMessage: (message: unknown) => void): Promise<BankingSystem> {
    return new BankingSystem(
      await Processes.open(new URL('./service.ts', import.meta.url), [...BANKS, 'teller'], onMessage),
    );
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.processes[Symbol.asyncDispose]();
  }
}
