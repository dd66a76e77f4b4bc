import { Button, createTheme, MantineProvider } from "@mantine/core";
import { QueryClientProvider } from "@tanstack/react-query";
import { Suspense } from "react";
import { createBrowserRouter, Link, RouterProvider, useRouteError } from "react-router";
import { onSessionEnd } from "../api/client";
import { client } from "../api/queries";
import { ended, resume, useSession } from "../api/session";
import { Empty, Head, Trouble, Wait } from "../components/parts";
import { BASE_PATH } from "../lib/plane/basePath";
import { PAGES } from "../pages";
import { Login } from "../pages/Login";
import { LoginAgain } from "./LoginAgain";
import { Shell } from "./Shell";
import { Toasts } from "./toast";
import { useOwner } from "./useOwner";

const theme = createTheme({
  fontFamily: "var(--sans)",
  fontFamilyMonospace: "var(--mono)",
  defaultRadius: 6,
  fontSizes: { xs: "12px", sm: "13px", md: "13.5px", lg: "15px", xl: "18px" },
  primaryColor: "blue",
  cursorType: "pointer",
  focusRing: "auto",
  respectReducedMotion: true,
  components: {
    Button: Button.extend({ defaultProps: { size: "xs", variant: "default" } }),
    ActionIcon: { defaultProps: { variant: "subtle", color: "gray", size: 30 } },
    TextInput: { defaultProps: { size: "sm" } },
    Select: { defaultProps: { size: "sm", allowDeselect: false, checkIconPosition: "right" } },
    Tooltip: { defaultProps: { openDelay: 400, withArrow: true, fz: 12 } },
    Modal: {
      defaultProps: {
        closeButtonProps: { "aria-label": "Close" },
        radius: 10,
        transitionProps: { duration: 120 },
        overlayProps: { opacity: 0.45 },
      },
    },
    Menu: { defaultProps: { shadow: "md", transitionProps: { duration: 80 } } },
  },
});

function Broken() {
  const error = useRouteError();
  return (
    <main>
      <Head title="Something went wrong here" />
      <Trouble error={error} />
      <p className="row">
        <Button onClick={() => location.reload()}>Load the page again</Button>
        <a className="link" href={`${BASE_PATH}/`}>
          Fleet
        </a>
      </p>
    </main>
  );
}

function Nowhere() {
  return (
    <>
      <Head title="There is no such page" />
      <Empty title="It may have been deleted.">
        <Link to="/" className="link">
          Fleet
        </Link>
      </Empty>
    </>
  );
}

const ROUTES = [
  {
    element: <Shell />,
    errorElement: <Broken />,
    children: [
      {
        errorElement: <Broken />,
        children: [
          ...PAGES.flatMap((page) => page.routes).map(({ path, Content }) => ({
            path,
            element: (
              <Suspense fallback={<Wait lines={5} />}>
                <Content />
              </Suspense>
            ),
          })),
          { path: "*", element: <Nowhere /> },
        ],
      },
    ],
  },
];

/** It is created after the log-in, because that may change the address. */
let router: ReturnType<typeof createBrowserRouter> | undefined;

onSessionEnd(ended);
void resume();

function Gate() {
  const session = useSession();
  const { owner, discard } = useOwner();
  if (session.phase === "asking") {
    return null;
  }
  if (session.phase === "out" && !owner) {
    return <Login why={session.why} error={session.error} />;
  }
  router ??= createBrowserRouter(ROUTES, { basename: BASE_PATH || "/" });
  return (
    <>
      <div inert={owner?.isHeld}>
        <RouterProvider key={owner?.actor} router={router} />
      </div>
      {owner?.isHeld && <LoginAgain actor={owner.actor} onDiscard={discard} />}
    </>
  );
}

export function App() {
  return (
    <MantineProvider theme={theme} defaultColorScheme="auto">
      <QueryClientProvider client={client}>
        <Gate />
        <Toasts />
      </QueryClientProvider>
    </MantineProvider>
  );
}
