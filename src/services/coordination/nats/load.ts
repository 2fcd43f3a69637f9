import type { jetstream } from '@nats-io/jetstream';
import type * as Transport from '@nats-io/transport-node';
import { exportsOf, missingPackageError } from '../../../core/optional-package.ts';

/**
 * Loads the two NATS client packages, which are optional peer dependencies. `purpose` names the feature that needs
 * them, for the error message.
 *
 * @throws QuorateError with code `missing-package`
 */
export async function loadNats(purpose: string): Promise<{ transport: typeof Transport; jetstream: typeof jetstream }> {
  let name = '@nats-io/transport-node';
  try {
    const transport = exportsOf(await import('@nats-io/transport-node'));
    name = '@nats-io/jetstream';
    return { transport, jetstream: exportsOf(await import('@nats-io/jetstream')).jetstream };
  } catch (cause) {
    throw missingPackageError(name, `${purpose} on NATS, with @nats-io/transport-node and @nats-io/jetstream,`, cause);
  }
}
