import { networkInterfaces } from 'node:os';

/** Whether this machine has the address `::1`, determined independently of the code under test. */
export const hasIpv6 = Object.values(networkInterfaces()).some((all) => all?.some(({ address }) => address === '::1'));
