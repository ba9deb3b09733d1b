/** Each device has one home gateway, which reads its reports, so that no device is counted twice. */
import { rendezvous } from "@hearsay/node/selection/rendezvous";

/**
 * @param device name of the device
 * @param gateways names of the living gateways, at least one
 */
export function homeGateway(device: string, gateways: readonly string[]): string {
  return rendezvous(device, gateways)[0]!;
}
