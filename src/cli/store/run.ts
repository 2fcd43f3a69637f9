import { helpOf } from '../help.js';
import type { Streams } from '../shell.js';
import type { StoreCommand } from './arguments.js';
import { printStatus, runMember } from './cluster.js';
import { connectTo } from './connect.js';
import { runKeyCommand } from './keys.js';
import { runLocked } from './locked-command.js';

/** Runs a command that uses a store. Returns the exit code. */
export async function runStoreCommand(command: StoreCommand, { out, error }: Streams): Promise<number> {
  if (command.type === 'help') {
    out(helpOf(command.topic));
    return 0;
  }
  if (command.type === 'start') {
    await runMember(command, out);
    return 0;
  }
  const store = await connectTo(command.store);
  try {
    switch (command.type) {
      case 'status':
        await printStatus(store, command.json, out);
        return 0;
      case 'lock':
      case 'elect':
        return await runLocked(store, command, error);
      default:
        return await runKeyCommand(store, command, out);
    }
  } finally {
    await store.close();
  }
}
