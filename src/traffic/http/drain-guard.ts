import type { Lease } from '../balancer/balancer.js';
import { Layer } from '../balancer/layers/layer.js';
import { pickExcept } from '../balancer/layers/pick-except.js';

/**
 * A balancer layer that never picks a drained server. `setAvailable(false)` is not enough, because a balancer in panic
 * mode (too few healthy servers) also uses unavailable servers.
 */
export class DrainGuard<Context> extends Layer<Context> {
  readonly #drained = new Set<string>();

  override pick(context: Context): Lease {
    return this.#drained.size === 0 ? super.pick(context) : pickExcept(this.inner, context, this.#drained);
  }

  override pickNode(node: string): Lease | undefined {
    return this.#drained.has(node) ? undefined : super.pickNode(node);
  }

  protected override availabilityChanged(node: string, available: boolean): void {
    if (available) this.#drained.delete(node);
    else this.#drained.add(node);
  }

  protected override removed(node: string): void {
    this.#drained.delete(node);
  }
}
