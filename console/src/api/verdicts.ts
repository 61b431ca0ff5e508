// Why messages wait that have no consumer here. Only the other brokers can tell, and every page
// must give the same cause.

import { brokerName, hasBridges } from "./live";
import { everySurvey, useAskedBroker, useQuery } from "./query";
import type { Finding } from "./schema";

export const asking = "asking the other brokers";

/**
 * Verdicts returns the network's finding about a destination of the holder, which is by default the
 * asked broker. The result is `asking` before the answer, and undefined if this broker's own cause stands.
 */
type Verdicts = (destination: string, holder?: string) => Finding | typeof asking | undefined;

/** useVerdicts asks the network while `needed` is set. */
export function useVerdicts(needed: boolean): Verdicts {
  const asked = useAskedBroker() || brokerName.value;
  const asks = needed && hasBridges.value;
  const { data, error } = useQuery("attention", asks ? {} : null, everySurvey, "");
  return (destination, holder = asked) => {
    if (!asks || error) return undefined;
    if (!data) return asking;
    return data.findings.find(
      ({ broker, subject, limit }) => broker === holder && subject === destination && !limit,
    );
  };
}
