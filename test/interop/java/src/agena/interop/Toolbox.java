package agena.interop;

import com.alibaba.fastjson2.JSON;
import com.alibaba.fastjson2.JSONObject;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/**
 * Runs Apache RocketMQ's client, admin tool and store in one process, since a JVM starts slowly.
 * Each line of standard input is a request, `{"id": N, "do": NAME, …}`. The program handles requests
 * at the same time, and prints one line for each: `{"id": N, "ok": true, "result": …}` or
 * `{"id": N, "ok": false, "error": …}`. It ends with its standard input.
 */
public final class Toolbox {
    interface Tool {
        Object run(JSONObject request) throws Exception;
    }

    private final Map<String, Tool> tools = new LinkedHashMap<>();

    Toolbox(Map<String, Tool> others) {
        tools.putAll(others);
    }

    private Toolbox() throws ReflectiveOperationException {
        ClientInstances clients = new ClientInstances();
        ProducerTools producers = new ProducerTools();
        PushConsumerTools consumers = new PushConsumerTools();
        LitePullTools pullers = new LitePullTools();
        StoreTools stores = new StoreTools();
        TransactionTools transactions = new TransactionTools();
        tools.put("isIdle", request -> clients.isEmpty() && !stores.isOpen());
        tools.put("admin", AdminTools::run);
        tools.put("adminDo", new AdminClients()::run);
        tools.put("produce", producers::produce);
        tools.put("recall", producers::recall);
        tools.put("producerStart", producers::start);
        tools.put("producerSend", producers::send);
        tools.put("producerRequest", producers::request);
        tools.put("producerFind", producers::find);
        tools.put("producerStop", producers::stop);
        tools.put("transactionStart", transactions::start);
        tools.put("transactionSend", transactions::send);
        tools.put("transactionChecks", transactions::checks);
        tools.put("transactionStop", transactions::stop);
        tools.put("consumerStart", consumers::start);
        tools.put("consumerAwait", consumers::await);
        tools.put("consumerDo", consumers::control);
        tools.put("consumerStop", consumers::stop);
        tools.put("litePull", pullers::pull);
        tools.put("liteStart", pullers::start);
        tools.put("liteDo", pullers::control);
        tools.put("liteStop", pullers::stop);
        tools.put("pullOnce", PullTools::pull);
        tools.put("storeRead", stores::read);
        tools.put("storeOpen", stores::open);
        tools.put("storeClose", stores::close);
        tools.put("storePut", stores::put);
        tools.put("storeClean", stores::clean);
        tools.put("topicsRead", TableTools::topics);
    }

    public static void main(String[] args) {
        PrintStream answers = System.out;
        Program.runAndExit(() -> new Toolbox().serve(answers));
    }

    void serve(PrintStream answers) throws Exception {
        ExecutorService workers = Executors.newCachedThreadPool();
        BufferedReader requests = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        answers.println("ready");
        for (String line = requests.readLine(); line != null; line = requests.readLine()) {
            JSONObject request = JSON.parseObject(line);
            workers.execute(() -> {
                String answer = StoreReport.toJson(answer(request));
                synchronized (answers) {
                    answers.println(answer);
                    answers.flush();
                }
            });
        }
    }

    private Map<String, Object> answer(JSONObject request) {
        Map<String, Object> answer = new LinkedHashMap<>();
        answer.put("id", request.getIntValue("id"));
        try {
            Tool tool = tools.get(request.getString("do"));
            if (tool == null) {
                throw new IllegalArgumentException("no such tool: " + request.getString("do"));
            }
            Object result = tool.run(request);
            answer.put("ok", true);
            answer.put("result", result);
        } catch (Throwable failure) {
            StringWriter trace = new StringWriter();
            failure.printStackTrace(new PrintWriter(trace));
            answer.put("ok", false);
            answer.put("error", trace.toString());
        }
        return answer;
    }
}
