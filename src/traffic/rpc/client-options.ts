import { createDefaultBudget } from '../../balancer/layers/attempts.ts';
import { ByPriority } from '../../balancer/layers/by-priority.ts';
import { PowerOfTwoChoices } from '../../balancer/power-of-two-choices.ts';
import { checkLiveList, checkNumber } from '../../core/options.ts';
import { Reporter } from '../../core/report.ts';
import { systemRandom, systemClock } from '../../core/system.ts';
import type { AttemptsOptions } from './attempts.ts';
import type { RpcClientOptions } from './client.ts';
import { checkCodecs, type CallCodec } from './codecs.ts';
import type { ClientSettings } from './service-client.ts';

/** The validated options that all load-balancing clients share. */
export interface ResolvedClientOptions
  extends Omit<AttemptsOptions, 'sender' | 'onNoServer'>, Omit<ClientSettings, 'send' | 'warner'> {
  readonly codecs: readonly CallCodec[];
}

/**
 * Validates the options that all load-balancing clients share.
 *
 * @throws InvalidOptionError
 */
export function checkClientOptions(options: Omit<RpcClientOptions, 'transport' | 'servers'>): ResolvedClientOptions {
  const { random = systemRandom, hedgeMs } = options;
  const clock = options.clock ?? systemClock;
  return {
    clock,
    random,
    warner: new Reporter(options),
    balancer: options.balancer ?? new ByPriority(() => new PowerOfTwoChoices([], { random })),
    maxAttempts: checkNumber('maxAttempts', options.maxAttempts ?? 3, { min: 1 }),
    timeoutMs: checkNumber('timeoutMs', options.timeoutMs ?? 5000, { min: 1, integer: false }),
    hedgeMs: hedgeMs === undefined ? undefined : checkNumber('hedgeMs', hedgeMs, { min: 0, integer: false }),
    middleware: checkLiveList('middleware', options.middleware ?? [], 'functions'),
    codecs: checkCodecs(options.codecs),
    budget: options.budget ?? createDefaultBudget(clock),
  };
}
