import { useQuery } from "@tanstack/react-query";
import { Fragment } from "react";
import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { objects } from "../../api/queries";
import { useMay } from "../../api/rights";
import { scaling } from "../../api/scaling";
import { AbsenceLines } from "../../components/hosts/Service";
import { Empty, Loaded, Section, Words } from "../../components/parts";
import { isChanging, isGivenUp, saturationText } from "../../lib/fleet/scaling";
import { SET_UP_SCALING } from "../../lib/navigation/paths";
import { Balancers } from "./Balancers";
import { Decisions } from "./Decisions";
import { Machines } from "./Machines";
import { Release } from "./Release";
import { Rules } from "./Rules";
import { Size } from "./Size";
import { SizeGraph } from "./SizeGraph";
import "./Scaling.css";

/** How many hosts a cluster has and should have, what it does about that, and why. */
export function Scaling({ name }: { name: string }) {
  // The values that the rules measure change without an event.
  const query = useQuery({ ...scaling(name), refetchInterval: 10_000 });
  const policies = useQuery(objects("scaling-policy")).data;
  const mayOperate = useMay("operator", { cluster: name });
  return (
    <Loaded query={query} lines={6}>
      {(now) => {
        const policy = policies?.find((one) => one.name === now.policy);
        const changing = now.machines.filter((one) => isChanging(one) && !isGivenUp(now, one));
        const givenUp = now.machines.filter((one) => isGivenUp(now, one));
        const others = now.machines.filter((one) => !isChanging(one));
        return (
          <div className="scaling">
            {now.policy ? <Size scaling={now} /> : <NoPolicy cluster={name} />}
            {!now.policy &&
              now.warnings?.map((warning) => (
                <p className="prose" key={warning}>
                  <Words text={warning} />
                </p>
              ))}
            {!now.policy && <Release scaling={now} />}
            {now.hosts && <Balancers scaling={now} />}
            {now.out_of_service && <OutOfService hosts={now.out_of_service} />}
            {policy && <SizeGraph scaling={now} policy={policy} />}
            {changing.length > 0 && <Machines title="Being added or removed" items={changing} />}
            {givenUp.length > 0 && <Machines title="Failed or withdrawn orders" items={givenUp} areGivenUp />}
            {policy && (
              <div className="columns">
                <Section title="Decisions">
                  <Decisions scaling={now} />
                </Section>
                <Section
                  title="Rules"
                  more={
                    <Link className="more" to={`/admin/scaling-policies/${encodeURIComponent(policy.name)}`}>
                      Policy {policy.name}
                    </Link>
                  }
                >
                  <Rules policy={policy} wants={now.rules} />
                  <p className="quiet small">{saturationText(policy.rules, now.rules)}</p>
                </Section>
              </div>
            )}
            {others.length > 0 && (
              <Machines
                title={now.out_of_service ? "Machines" : "Machines in service"}
                items={others}
                mayReplace={mayOperate && Boolean(policy)}
              />
            )}
          </div>
        );
      }}
    </Loaded>
  );
}

function OutOfService({ hosts }: { hosts: Record<string, Schemas["Absence"][]> }) {
  return (
    <Section title="Out of service">
      <dl className="facts">
        {Object.entries(hosts).map(([host, absences]) => (
          <Fragment key={host}>
            <dt>
              <Link to={`/hosts/${encodeURIComponent(host)}`}>{host}</Link>
            </dt>
            <dd>
              <AbsenceLines absences={absences} />
            </dd>
          </Fragment>
        ))}
      </dl>
    </Section>
  );
}

function NoPolicy({ cluster }: { cluster: string }) {
  const maySetUp = useMay("admin");
  const mayConfigure = useMay("admin", { cluster });
  return (
    <Empty title={`${cluster} has no scaling policy, so it does not grow or shrink by itself.`}>
      {maySetUp ? (
        <Link to={`${SET_UP_SCALING}?cluster=${encodeURIComponent(cluster)}`}>Set up scaling</Link>
      ) : mayConfigure ? (
        <Link to="/admin/scaling-policies/+new" state={{ start: { cluster } }}>
          Create a policy
        </Link>
      ) : (
        "An admin can create one."
      )}
    </Empty>
  );
}
