import type { Transport } from 'quorate/core';
import { createTransport } from 'quorate/transport/custom';
import type { Instance, World } from './deployment.ts';

/** Returns a factory of transports that deliver by address, so a packet sent to a server's old address is lost. */
export function networkOf({ clock, isolated }: World): (instance: Instance) => Transport {
  const listening = new Map<string | null | undefined, ReturnType<typeof createTransport>>();
  return ({ id, address }) => {
    const transport = createTransport({
      id,
      address,
      send(packet, to) {
        if (isolated.has(id) === isolated.has(to.id)) clock.after(1, () => listening.get(to.address)?.receive(packet));
      },
    });
    listening.set(address, transport);
    return transport;
  };
}
