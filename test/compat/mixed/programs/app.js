// The app that all workloads of a client share, if the check gives a URL.
import { settings } from './ipc.js';

export const app = settings.url && (await (await import('./shop.js')).openShop());
