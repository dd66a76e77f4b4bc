import type { ReactNode } from "react";
import { useMay } from "../../api/rights";
import { Empty, Head } from "../../components/parts";
import type { Where } from "../../lib/plane/rights";
import "./setup.css";

interface Props {
  title: string;
  /** Where the person must be an admin. By default everywhere. */
  where?: Where;
  /** What other people read, and what they can do instead. */
  refusal: string;
  instead?: ReactNode;
  children: ReactNode;
}

/** The page of a form that only admins can use. */
export function GuidePage({ title, where, refusal, instead, children }: Props) {
  const may = useMay("admin", where);
  return (
    <>
      <Head title={title} crumbs={[{ to: "/", text: "Fleet" }]} />
      {may ? children : <Empty title={refusal}>{instead}</Empty>}
    </>
  );
}
