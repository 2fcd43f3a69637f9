/**
 * Whether a tenant (a queue, saga or limiter) may add work although the shared quota is full. Tenants that use at most
 * 1/16 of the quota may together exceed it by 1/8, so that one large tenant cannot starve them.
 *
 * @param totalBytes - the bytes of all tenants, including the new work
 * @param tenantBytes - the bytes of this tenant, including the new work
 */
export function fitsReserve(maxBytes: number, totalBytes: number, tenantBytes: number): boolean {
  return isSmallTenant(maxBytes, tenantBytes) && totalBytes <= maxBytes + maxBytes / 8;
}

/** Whether a tenant is small enough to use the reserve. */
export function isSmallTenant(maxBytes: number, tenantBytes: number): boolean {
  return tenantBytes <= maxBytes / 16;
}
