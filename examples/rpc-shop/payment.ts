import { setTimeout as sleep } from 'node:timers/promises';
import { implement } from 'quorate/rpc';
import { payment } from './contracts.ts';
import type { Service, ServiceContext } from './protocol.ts';

/** A payment service whose latency and failures are controlled by the settings. */
export function paymentService({ config }: ServiceContext): Service {
  return {
    implementation: implement(payment, {
      async pay({ order }, { signal }) {
        const { paymentMs, paymentFails } = config.value;
        await sleep(paymentMs, undefined, { signal });
        if (paymentFails) throw new Error('the bank does not answer');
        return `receipt of ${order}`;
      },
    }),
  };
}
